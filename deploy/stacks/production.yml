# A typical stack of a Docker Swarm: Traefik in front of two sites, a database, and a registry for the sites' images.
version: "3.8"

services:
  proxy:
    image: traefik:v3
    command:
      - --providers.swarm
      - --providers.swarm.exposedByDefault=false
      - --entryPoints.web.address=:80
      - --ping
      - --global.checkNewVersion=false
      - --global.sendAnonymousUsage=false
    ports: ["80:80"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    networks: [public]
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1:8080/ping"], interval: 5s, start_period: 30s}
    deploy:
      mode: global
      placement: {constraints: [node.role == manager]}

  shop:
    image: 127.0.0.1:5000/site:${VERSION:-1}
    networks: [public, data]
    secrets: [db_password]
    deploy:
      replicas: 3
      update_config: {order: start-first, failure_action: rollback}
      labels:
        traefik.enable: "true"
        traefik.swarm.network: production_public
        traefik.http.routers.shop.rule: Host(`shop.example.com`)
        traefik.http.services.shop.loadbalancer.server.port: "80"

  blog:
    image: 127.0.0.1:5000/site:${VERSION:-1}
    networks: [public]
    deploy:
      replicas: 3
      labels:
        traefik.enable: "true"
        traefik.http.routers.blog.rule: Host(`blog.example.com`)
        traefik.http.services.blog.loadbalancer.server.port: "80"

  db:
    image: postgres:18
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/db_password}
    secrets: [db_password]
    volumes: ["db:/var/lib/postgresql"]
    networks: [data]
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1], interval: 5s, start_period: 2m}

  registry:
    image: registry:2
    environment:
      REGISTRY_AUTH: htpasswd
      REGISTRY_AUTH_HTPASSWD_REALM: registry
      REGISTRY_AUTH_HTPASSWD_PATH: /run/secrets/registry_users
    secrets: [registry_users]
    ports: ["5000:5000"]
    volumes: ["registry:/var/lib/registry"]

networks:
  public:
  data: {internal: true}

volumes:
  db:
  registry:

secrets:
  db_password: {external: true}
  registry_users: {external: true}
