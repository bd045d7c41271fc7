# Three brokers with TLS and logins. docs/operate/deployment.md, "Three brokers with Compose", shows how to
# create the files in ./secrets. Then, in this folder:
#
#   npm run --prefix .. pack
#   docker compose --file compose.secure.yaml up --detach --build
#
# Programs on this machine connect to wss://127.0.0.1:9092, and those in containers of this file to wss://millrace-1:9092.
name: millrace-secure
x-broker: &broker
  build: .
  restart: unless-stopped
  stop_grace_period: 1m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [cluster-secret, tls.pem, tls.key]
x-environment: &environment
  MILLRACE_JOIN: wss://millrace-1:9092,wss://millrace-2:9093,wss://millrace-3:9094
  MILLRACE_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
  MILLRACE_SECURE: "true"
  MILLRACE_TLS_CERT: /run/secrets/tls.pem
  MILLRACE_TLS_KEY: /run/secrets/tls.key
  # These two are for the command `millrace` in `docker compose exec`.
  MILLRACE_BOOTSTRAP: wss://millrace-1:9092,wss://millrace-2:9093,wss://millrace-3:9094
  MILLRACE_CA: /run/secrets/tls.pem
services:
  millrace-1:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_NODE_ID: 1
      MILLRACE_PORT: 9092
      MILLRACE_NODE_URL: wss://millrace-1:9092
      MILLRACE_ADVERTISE: wss://millrace-1:9092
      MILLRACE_LISTENERS: host:19092=wss://127.0.0.1:9092
    ports: ["127.0.0.1:9092:19092"]
    volumes: ["data-1:/var/lib/millrace"]
  millrace-2:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_NODE_ID: 2
      MILLRACE_PORT: 9093
      MILLRACE_NODE_URL: wss://millrace-2:9093
      MILLRACE_ADVERTISE: wss://millrace-2:9093
      MILLRACE_LISTENERS: host:19092=wss://127.0.0.1:9093
    ports: ["127.0.0.1:9093:19092"]
    volumes: ["data-2:/var/lib/millrace"]
  millrace-3:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_NODE_ID: 3
      MILLRACE_PORT: 9094
      MILLRACE_NODE_URL: wss://millrace-3:9094
      MILLRACE_ADVERTISE: wss://millrace-3:9094
      MILLRACE_LISTENERS: host:19092=wss://127.0.0.1:9094
    ports: ["127.0.0.1:9094:19092"]
    volumes: ["data-3:/var/lib/millrace"]
volumes:
  data-1:
  data-2:
  data-3:
secrets:
  cluster-secret:
    file: ./secrets/cluster-secret
  tls.pem:
    file: ./secrets/tls.pem
  tls.key:
    file: ./secrets/tls.key
