# Image of a node. Build it from the root of the project:
#
#   docker build -f docs/deploy/Dockerfile -t quorate .
#
# Not tried with a Docker engine yet. Its steps were run by hand in an empty directory, and the node started from what they left.

FROM node:24-bookworm-slim AS build
WORKDIR /opt/quorate
COPY . .
# Installs and builds, then removes what only the build needs.
RUN npm ci && npm prune --omit=dev

FROM node:24-bookworm-slim
WORKDIR /opt/quorate
COPY --from=build /opt/quorate/package.json /opt/quorate/LICENSE ./
COPY --from=build /opt/quorate/node_modules node_modules
COPY --from=build /opt/quorate/dist dist
RUN chmod +x dist/cli/main.js \
  && ln -s /opt/quorate/dist/cli/main.js /usr/local/bin/quorate \
  && install -d -o node -g node /data

ENV NODE_ENV=production QUORATE_DATA_DIR=/data
USER node
VOLUME /data

# Directly and not through npm, which does not pass SIGTERM on. Give it 20 s to stop.
ENTRYPOINT ["node", "--max-semi-space-size=8", "/opt/quorate/dist/cli/main.js"]
CMD ["start"]
# The check reads the same variables as the node, so give settings as variables and not as flags. Docker expects exit code 1.
HEALTHCHECK --start-period=60s CMD quorate probe || exit 1
