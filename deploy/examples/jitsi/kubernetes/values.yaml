# Add these values to those of your release of jitsi-contrib/jitsi-helm. They change only where the XMPP server is: every pod reads
# XMPP_SERVER, XMPP_PORT and XMPP_BOSH_URL_BASE from the ConfigMap <cluster>-jitsi, which the operator makes.
global:
  releaseSecretsOverride:
    enabled: true
    # If your values have this list already, add the entry to its end.
    extraEnvFrom:
      - configMapRef:
          name: xmpp-jitsi
