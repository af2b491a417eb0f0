FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends gunicorn nginx node-express nodejs python3-django python3-psycopg2
WORKDIR /app
COPY . .
# A number, and the words that say how the release behaves.
ARG RELEASE
ENV RELEASE=$RELEASE DJANGO_SETTINGS_MODULE=shop.settings
