# The image that the files of `seq service print` name: docker build -t seqctl:2.0.0 .
# Debian, because the native dependencies come prebuilt for glibc. test/long/image.test.ts runs these steps.
FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY . .
RUN npm ci && npm pack
WORKDIR /opt/seqctl
RUN tar -xzf /src/seqctl-*.tgz --strip-components=1
# The package's own scripts build it from sources that the archive does not have. Its shrinkwrap has no development packages.
RUN npm pkg delete scripts devDependencies bundleDependencies && npm ci

FROM node:26-bookworm-slim
COPY --from=build /opt/seqctl /opt/seqctl
RUN ln -s /opt/seqctl/bin/run.js /usr/local/bin/seqctl && ln -s /opt/seqctl/bin/run.js /usr/local/bin/seq
# A new volume takes the owner of this folder.
RUN install -d -o 65532 -g 65532 /var/lib/seq
USER 65532:65532
CMD ["seqctl", "--help"]
