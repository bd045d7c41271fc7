FROM node:26.15.1-slim
COPY millrace.tgz /tmp/millrace.tgz
RUN npm install --global --ignore-scripts /tmp/millrace.tgz @aws-sdk/credential-provider-node@3.973.8 && npm cache clean --force
RUN install --directory --group=0 --mode=0775 /var/lib/millrace
# The broker starts only with MILLRACE_SECURE=true, or with the waiver MILLRACE_ALLOW_INSECURE_LISTEN.
ENV MILLRACE_DATA_DIR=/var/lib/millrace MILLRACE_HOST=0.0.0.0
USER 1000:0
VOLUME /var/lib/millrace
EXPOSE 9092
HEALTHCHECK --start-period=5m CMD ["node", "-e", "fetch('http://127.0.0.1:' + (process.env.MILLRACE_PORT ?? 9092) + '/health').then(({ ok }) => process.exit(ok ? 0 : 1))"]
CMD ["millrace-server"]
