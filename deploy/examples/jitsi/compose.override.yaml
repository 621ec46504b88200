# Replaces Prosody with HAProxy in docker-jitsi-meet. The service keeps its name and network address, so no other
# service changes. Put this file and haproxy.cfg next to docker-compose.yml; see docs/how-to/jitsi.md.
# Needs Docker Compose 2.24.4 or newer.
services:
  prosody:
    image: docker.io/library/haproxy:3.2-alpine
    volumes: !override
      - type: bind
        source: ./haproxy.cfg
        target: /usr/local/etc/haproxy/haproxy.cfg
        read_only: true
        bind:
          create_host_path: false
          selinux: Z
    # HAProxy needs none of Prosody's passwords.
    environment: !override
      XMPP_PORT: ${XMPP_PORT:-5222}
      PROSODY_HTTP_PORT: ${PROSODY_HTTP_PORT:-5280}
