# Empty fields that Docker Compose reads alike, or refuses.
version: "3.8"
services:
  web:
    image: "${NOT_SET:-}"
    deploy: {labels: {traefik.port: ""}, resources: {limits: {cpus: ""}}, placement: {constraints: []}}
    env_file: job.env
