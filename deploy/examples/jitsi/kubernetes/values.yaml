# Add these values to your jitsi-contrib/jitsi-helm release. They change the XMPP server address: every pod reads
# XMPP_SERVER, XMPP_PORT and XMPP_BOSH_URL_BASE from the ConfigMap <cluster>-jitsi, which the operator creates.
global:
  releaseSecretsOverride:
    enabled: true
    # If your values already contain this list, append the entry.
    extraEnvFrom:
      - configMapRef:
          name: xmpp-jitsi
# With the chart's default, BOSH, browsers leave their conference if the proxy is down for about 8 s.
websockets:
  xmpp:
    enabled: true
