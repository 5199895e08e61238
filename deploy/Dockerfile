# Builds an image from the folder of a release: `docker build --tag trine .`
FROM scratch
COPY trine /usr/bin/trine
# `trine backup` runs it to encrypt and decrypt.
COPY age/age /usr/bin/age
COPY age/LICENSES /usr/share/licenses/age/LICENSES
# For TLS to webhooks, identity providers and other servers.
COPY roots/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
# An empty folder. It gives the data directory its owner.
COPY --chown=65532:65532 data /var/lib/trine
ENV PATH=/usr/bin TRINE_DATA=/var/lib/trine
USER 65532:65532
VOLUME /var/lib/trine
EXPOSE 8848 9848 7848
HEALTHCHECK --interval=10s --timeout=3s --start-period=30s CMD ["/usr/bin/trine", "health", "--timeout", "2s"]
ENTRYPOINT ["/usr/bin/trine"]
CMD ["server"]
