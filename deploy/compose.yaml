# Three brokers at your desk, without TLS and logins. Any one of them may die, and clients go on
# (docs/operate/deployment.md, "Three brokers with Compose"). In this folder:
#
#   npm run --prefix .. pack
#   openssl rand -hex 32 > cluster-secret && chmod 644 cluster-secret
#   docker compose up --detach --build
#
# Programs on this machine connect to ws://127.0.0.1:9092, and http://127.0.0.1:9092 has the dashboard.
# Programs in containers of this file connect to ws://millrace-1:9092.
x-broker: &broker
  build: .
  restart: unless-stopped
  stop_grace_period: 1m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [cluster-secret]
x-environment: &environment
  MILLRACE_JOIN: ws://millrace-1:9092,ws://millrace-2:9093,ws://millrace-3:9094
  MILLRACE_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
  # The ports below are published on 127.0.0.1 only.
  MILLRACE_ALLOW_INSECURE_LISTEN: "true"
  # For the command `millrace` in `docker compose exec`.
  MILLRACE_BOOTSTRAP: ws://millrace-1:9092,ws://millrace-2:9093,ws://millrace-3:9094
services:
  millrace-1:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_PORT: 9092
      MILLRACE_NODE_URL: ws://millrace-1:9092
      MILLRACE_ADVERTISE: ws://millrace-1:9092
      MILLRACE_LISTENERS: host:19092=ws://127.0.0.1:9092
    ports: ["127.0.0.1:9092:19092"]
    volumes: ["data-1:/var/lib/millrace"]
  millrace-2:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_PORT: 9093
      MILLRACE_NODE_URL: ws://millrace-2:9093
      MILLRACE_ADVERTISE: ws://millrace-2:9093
      MILLRACE_LISTENERS: host:19092=ws://127.0.0.1:9093
    ports: ["127.0.0.1:9093:19092"]
    volumes: ["data-2:/var/lib/millrace"]
  millrace-3:
    <<: *broker
    environment:
      <<: *environment
      MILLRACE_PORT: 9094
      MILLRACE_NODE_URL: ws://millrace-3:9094
      MILLRACE_ADVERTISE: ws://millrace-3:9094
      MILLRACE_LISTENERS: host:19092=ws://127.0.0.1:9094
    ports: ["127.0.0.1:9094:19092"]
    volumes: ["data-3:/var/lib/millrace"]
volumes:
  data-1:
  data-2:
  data-3:
secrets:
  cluster-secret:
    file: ./cluster-secret
