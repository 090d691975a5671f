/* Rows of the configuration table: keys of security. Columns: config_table.h. */
#ifndef SLUICE_ENGINE_CONFIG_CONFIG_TABLE_SECURITY_H
#define SLUICE_ENGINE_CONFIG_CONFIG_TABLE_SECURITY_H

/* clang-format off */
/* Security. */
#define CFG_TABLE_SECURITY(X) \
    X(AUTHORIZER_CLASS_NAME, "authorizer.class.name", STRING, "", ANY, LOW, READ_ONLY, USED, 0, \
      "`org.apache.kafka.metadata.authorizer.StandardAuthorizer` turns ACLs on, and so do the names of its two " \
      "predecessors. Empty: every request is allowed.") \
    X(SUPER_USERS, "super.users", STRING, "", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "Principals that are authorized for everything, separated by semicolons: `User:admin;User:CN=ops,O=Acme`.") \
    X(ALLOW_EVERYONE_IF_NO_ACL_FOUND, "allow.everyone.if.no.acl.found", BOOLEAN, "false", ANY, MEDIUM, \
      READ_ONLY, USED, 0, "Whether everyone may access a resource that has no ACLs.") \
    X(PRINCIPAL_BUILDER_CLASS, "principal.builder.class", CLASS, \
      "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", ANY, MEDIUM, \
      PER_BROKER, USED, 0, "Java class that builds a principal from a connection. Java classes are not supported.") \
    X(DELEGATION_TOKEN_SECRET_KEY, "delegation.token.secret.key", PASSWORD, NULL, ANY, MEDIUM, \
      READ_ONLY, USED, 0, \
      "Secret for generating delegation tokens, the same on all nodes. Without it tokens are disabled.") \
    X(DELEGATION_TOKEN_MAX_LIFETIME_MS, "delegation.token.max.lifetime.ms", LONG, "604800000", \
      AT_LEAST(1), MEDIUM, READ_ONLY, USED, 0, "Maximum lifetime of a delegation token.") \
    X(DELEGATION_TOKEN_EXPIRY_TIME_MS, "delegation.token.expiry.time.ms", LONG, "86400000", \
      AT_LEAST(1), MEDIUM, READ_ONLY, USED, 0, "How long a delegation token is valid before it must be renewed.") \
    X(DELEGATION_TOKEN_EXPIRY_CHECK_INTERVAL_MS, "delegation.token.expiry.check.interval.ms", LONG, \
      "3600000", AT_LEAST(1), LOW, READ_ONLY, USED, 0, \
      "How long an expired token is still listed.") \
    X(SASL_ENABLED_MECHANISMS, "sasl.enabled.mechanisms", LIST, "GSSAPI", ANY, MEDIUM, PER_BROKER, \
      USED, 0, "Enabled SASL mechanisms: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI.") \
    X(SASL_MECHANISM_INTER_BROKER_PROTOCOL, "sasl.mechanism.inter.broker.protocol", STRING, \
      "GSSAPI", ANY, MEDIUM, PER_BROKER, USED, 0, "SASL mechanism for authentication between brokers.") \
    X(SASL_MECHANISM_CONTROLLER_PROTOCOL, "sasl.mechanism.controller.protocol", STRING, "GSSAPI", \
      ANY, HIGH, READ_ONLY, USED, 0, "SASL mechanism for authentication with controllers.") \
    X(SASL_JAAS_CONFIG, "sasl.jaas.config", PASSWORD, NULL, ANY, MEDIUM, PER_BROKER, USED, 0, \
      "JAAS text; it counts as `listener.name.LISTENER.MECHANISM.sasl.jaas.config`.") \
    X(SASL_CLIENT_CALLBACK_HANDLER_CLASS, "sasl.client.callback.handler.class", CLASS, NULL, ANY, \
      MEDIUM, READ_ONLY, ACCEPTED, 0, "Java callback handler of a SASL client.") \
    X(SASL_LOGIN_CALLBACK_HANDLER_CLASS, "sasl.login.callback.handler.class", CLASS, NULL, ANY, \
      MEDIUM, READ_ONLY, ACCEPTED, 0, "Java callback handler of a SASL login.") \
    X(SASL_LOGIN_CLASS, "sasl.login.class", CLASS, NULL, ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, \
      "Java class of a SASL login.") \
    X(SASL_SERVER_CALLBACK_HANDLER_CLASS, "sasl.server.callback.handler.class", CLASS, NULL, ANY, \
      MEDIUM, READ_ONLY, USED, 0, "Java callback handler of a SASL server; startup fails with any but Kafka's own.") \
    X(SASL_SERVER_MAX_RECEIVE_SIZE, "sasl.server.max.receive.size", INT, "524288", ANY, MEDIUM, \
      READ_ONLY, USED, 0, "Maximum size of a SASL message before authentication.") \
    X(SASL_KERBEROS_KINIT_CMD, "sasl.kerberos.kinit.cmd", STRING, "/usr/bin/kinit", ANY, MEDIUM, \
      PER_BROKER, ACCEPTED, 0, "Path of kinit.") \
    X(SASL_KERBEROS_MIN_TIME_BEFORE_RELOGIN, "sasl.kerberos.min.time.before.relogin", LONG, "60000", \
      ANY, MEDIUM, PER_BROKER, ACCEPTED, 0, "Minimum time between two Kerberos logins.") \
    X(SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES, "sasl.kerberos.principal.to.local.rules", LIST, \
      "DEFAULT", ANY, MEDIUM, PER_BROKER, USED, 0, "Rules from Kerberos principals to short names.") \
    X(SASL_KERBEROS_SERVICE_NAME, "sasl.kerberos.service.name", STRING, NULL, ANY, MEDIUM, \
      PER_BROKER, USED, 0, "Kerberos service that the broker runs as.") \
    X(SASL_KERBEROS_TICKET_RENEW_JITTER, "sasl.kerberos.ticket.renew.jitter", DOUBLE, "0.05", ANY, \
      MEDIUM, PER_BROKER, ACCEPTED, 0, "Random jitter of the Kerberos ticket renewal time.") \
    X(SASL_KERBEROS_TICKET_RENEW_WINDOW_FACTOR, "sasl.kerberos.ticket.renew.window.factor", DOUBLE, \
      "0.8", ANY, MEDIUM, PER_BROKER, ACCEPTED, 0, \
      "Fraction of a Kerberos ticket's lifetime after which it is renewed.") \
    X(SASL_LOGIN_CONNECT_TIMEOUT_MS, "sasl.login.connect.timeout.ms", INT, NULL, ANY, LOW, \
      READ_ONLY, USED, 0, "Time allowed for connecting to an OAuth provider; 10000 if unset.") \
    X(SASL_LOGIN_READ_TIMEOUT_MS, "sasl.login.read.timeout.ms", INT, NULL, ANY, LOW, READ_ONLY, \
      USED, 0, "Time allowed for an OAuth provider's response, in addition to the connect timeout; 20000 if unset.") \
    X(SASL_LOGIN_REFRESH_BUFFER_SECONDS, "sasl.login.refresh.buffer.seconds", SHORT, "300", ANY, \
      MEDIUM, PER_BROKER, ACCEPTED, 0, "How long before its expiry Kafka refreshes a credential.") \
    X(SASL_LOGIN_REFRESH_MIN_PERIOD_SECONDS, "sasl.login.refresh.min.period.seconds", SHORT, "60", \
      ANY, MEDIUM, PER_BROKER, ACCEPTED, 0, "Minimum time between two refreshes of a credential.") \
    X(SASL_LOGIN_REFRESH_WINDOW_FACTOR, "sasl.login.refresh.window.factor", DOUBLE, "0.8", ANY, \
      MEDIUM, PER_BROKER, ACCEPTED, 0, "Fraction of a credential's lifetime after which Kafka refreshes it.") \
    X(SASL_LOGIN_REFRESH_WINDOW_JITTER, "sasl.login.refresh.window.jitter", DOUBLE, "0.05", ANY, \
      MEDIUM, PER_BROKER, ACCEPTED, 0, "Random jitter of Kafka's credential refresh time.") \
    X(SASL_LOGIN_RETRY_BACKOFF_MS, "sasl.login.retry.backoff.ms", LONG, "100", ANY, LOW, READ_ONLY, \
      USED, 0, "First pause before a request for an OAuth token is retried.") \
    X(SASL_LOGIN_RETRY_BACKOFF_MAX_MS, "sasl.login.retry.backoff.max.ms", LONG, "10000", ANY, LOW, \
      READ_ONLY, USED, 0, "Longest pause between those retries.") \
    X(SASL_OAUTHBEARER_ASSERTION_ALGORITHM, "sasl.oauthbearer.assertion.algorithm", STRING, "RS256", \
      NOCASE("es256|rs256"), MEDIUM, READ_ONLY, ACCEPTED, 0, "Signature algorithm of a client assertion.") \
    X(SASL_OAUTHBEARER_ASSERTION_CLAIM_AUD, "sasl.oauthbearer.assertion.claim.aud", STRING, NULL, \
      ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Audience claim of a client assertion.") \
    X(SASL_OAUTHBEARER_ASSERTION_CLAIM_EXP_SECONDS, "sasl.oauthbearer.assertion.claim.exp.seconds", \
      INT, "300", RANGE(0, 86400), LOW, READ_ONLY, ACCEPTED, 0, "Lifetime of a client assertion.") \
    X(SASL_OAUTHBEARER_ASSERTION_CLAIM_ISS, "sasl.oauthbearer.assertion.claim.iss", STRING, NULL, \
      ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Issuer claim of a client assertion.") \
    X(SASL_OAUTHBEARER_ASSERTION_CLAIM_JTI_INCLUDE, "sasl.oauthbearer.assertion.claim.jti.include", \
      BOOLEAN, "false", ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, \
      "Whether a client assertion has an id claim.") \
    X(SASL_OAUTHBEARER_ASSERTION_CLAIM_NBF_SECONDS, "sasl.oauthbearer.assertion.claim.nbf.seconds", \
      INT, "60", RANGE(0, 3600), LOW, READ_ONLY, ACCEPTED, 0, "How far back a client assertion is valid.") \
    X(SASL_OAUTHBEARER_ASSERTION_CLAIM_SUB, "sasl.oauthbearer.assertion.claim.sub", STRING, NULL, \
      ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Subject claim of a client assertion.") \
    X(SASL_OAUTHBEARER_ASSERTION_FILE, "sasl.oauthbearer.assertion.file", STRING, NULL, ANY, MEDIUM, \
      READ_ONLY, USED, 0, "File with a signed JWT that replaces the client secret.") \
    X(SASL_OAUTHBEARER_ASSERTION_PRIVATE_KEY_FILE, "sasl.oauthbearer.assertion.private.key.file", \
      STRING, NULL, ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Key that signs client assertions.") \
    X(SASL_OAUTHBEARER_ASSERTION_PRIVATE_KEY_PASSPHRASE, \
      "sasl.oauthbearer.assertion.private.key.passphrase", PASSWORD, NULL, ANY, MEDIUM, READ_ONLY, \
      ACCEPTED, 0, "Passphrase of that key.") \
    X(SASL_OAUTHBEARER_ASSERTION_TEMPLATE_FILE, "sasl.oauthbearer.assertion.template.file", STRING, \
      NULL, ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Template of a client assertion.") \
    X(SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_ID, \
      "sasl.oauthbearer.client.credentials.client.id", STRING, NULL, ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Client id for the OAuth provider.") \
    X(SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_SECRET, \
      "sasl.oauthbearer.client.credentials.client.secret", PASSWORD, NULL, ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Client secret for the OAuth provider.") \
    X(SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS, "sasl.oauthbearer.clock.skew.seconds", INT, "30", ANY, \
      LOW, READ_ONLY, USED, 0, "Clock skew that is tolerated when a token is validated.") \
    X(SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE, "sasl.oauthbearer.allow.unverified.audience", \
      BOOLEAN, "false", ANY, LOW, READ_ONLY, USED, 0, \
      "Whether tokens of any audience are accepted while `sasl.oauthbearer.expected.audience` is not set.") \
    X(SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER, "sasl.oauthbearer.allow.unverified.issuer", \
      BOOLEAN, "false", ANY, LOW, READ_ONLY, USED, 0, \
      "Whether tokens of any issuer are accepted while `sasl.oauthbearer.expected.issuer` is not set.") \
    X(SASL_OAUTHBEARER_EXPECTED_AUDIENCE, "sasl.oauthbearer.expected.audience", LIST, "", ANY, HIGH, \
      READ_ONLY, USED, 0, \
      "Audiences of which a token must name one. Required unless `sluice.oauthbearer.require.audience=false` " \
      "or `sasl.oauthbearer.allow.unverified.audience=true`.") \
    X(SASL_OAUTHBEARER_EXPECTED_ISSUER, "sasl.oauthbearer.expected.issuer", STRING, NULL, ANY, HIGH, \
      READ_ONLY, USED, 0, "Issuer that a token must name. Required unless `sasl.oauthbearer.allow.unverified.issuer=true`.") \
    X(SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS, "sasl.oauthbearer.jwks.endpoint.refresh.ms", LONG, \
      "3600000", ANY, LOW, READ_ONLY, USED, 0, "How often the provider's signing keys (JWKS) are fetched.") \
    X(SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MS, \
      "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", LONG, "100", ANY, LOW, READ_ONLY, USED, \
      0, "Initial backoff before a failed JWKS fetch is retried.") \
    X(SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MAX_MS, \
      "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", LONG, "10000", ANY, LOW, READ_ONLY, \
      USED, 0, "Maximum backoff before a failed JWKS fetch is retried.") \
    X(SASL_OAUTHBEARER_JWKS_ENDPOINT_URL, "sasl.oauthbearer.jwks.endpoint.url", STRING, NULL, ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "URL of the provider's signing keys (JWKS): https://, http:// or file:. Required for OAUTHBEARER.") \
    X(SASL_OAUTHBEARER_JWT_RETRIEVER_CLASS, "sasl.oauthbearer.jwt.retriever.class", CLASS, \
      "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Kafka's JwtBearerJwtRetriever sends the assertion file as the grant. Other classes have no effect.") \
    X(SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS, "sasl.oauthbearer.jwt.validator.class", CLASS, \
      "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Java class that checks tokens; startup fails with any but Kafka's own.") \
    X(SASL_OAUTHBEARER_SCOPE, "sasl.oauthbearer.scope", STRING, NULL, ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Scope to request for a token.") \
    X(SASL_OAUTHBEARER_SCOPE_CLAIM_NAME, "sasl.oauthbearer.scope.claim.name", STRING, "scope", ANY, \
      LOW, READ_ONLY, ACCEPTED, 0, "Name of the scope claim.") \
    X(SASL_OAUTHBEARER_SUB_CLAIM_NAME, "sasl.oauthbearer.sub.claim.name", STRING, "sub", ANY, LOW, \
      READ_ONLY, USED, 0, "Name of the subject claim.") \
    X(SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL, "sasl.oauthbearer.token.endpoint.url", STRING, NULL, ANY, \
      MEDIUM, READ_ONLY, USED, 0, "URL from which a node gets the token to authenticate with other nodes.") \
    X(SSL_ALLOW_DN_CHANGES, "ssl.allow.dn.changes", BOOLEAN, "false", ANY, LOW, READ_ONLY, USED, \
      0, "Whether a reloaded keystore may have another distinguished name.") \
    X(SSL_ALLOW_SAN_CHANGES, "ssl.allow.san.changes", BOOLEAN, "false", ANY, LOW, READ_ONLY, \
      USED, 0, "Whether a reloaded keystore may have other alternative names.") \
    X(SSL_CIPHER_SUITES, "ssl.cipher.suites", LIST, "", ANY, MEDIUM, PER_BROKER, USED, 0, \
      "Enabled cipher suites, by their standard names; empty: OpenSSL's defaults.") \
    X(SSL_CLIENT_AUTH, "ssl.client.auth", STRING, "none", ONE_OF("required|requested|none"), MEDIUM, \
      PER_BROKER, USED, 0, \
      "Whether clients must present a certificate (mTLS), may, or are not asked. On a SASL_SSL listener it counts " \
      "only with the listener's prefix.") \
    X(SSL_ENABLED_PROTOCOLS, "ssl.enabled.protocols", LIST, "TLSv1.2,TLSv1.3", ANY, MEDIUM, \
      PER_BROKER, USED, 0, "Enabled TLS versions: TLSv1.2, TLSv1.3.") \
    X(SSL_ENDPOINT_IDENTIFICATION_ALGORITHM, "ssl.endpoint.identification.algorithm", STRING, \
      "https", ANY, LOW, PER_BROKER, USED, 0, \
      "Hostname verification of a server's certificate: https, or empty for none.") \
    X(SSL_ENGINE_FACTORY_CLASS, "ssl.engine.factory.class", CLASS, NULL, ANY, LOW, PER_BROKER, \
      USED, 0, "Java class that creates TLS engines. Startup fails if it is set for a TLS listener.") \
    X(SSL_KEY_PASSWORD, "ssl.key.password", PASSWORD, NULL, ANY, MEDIUM, PER_BROKER, USED, 0, \
      "Password of the private key. Defaults to the keystore's password.") \
    X(SSL_KEYMANAGER_ALGORITHM, "ssl.keymanager.algorithm", STRING, "SunX509", ANY, MEDIUM, \
      PER_BROKER, ACCEPTED, 0, "Java key manager algorithm.") \
    X(SSL_KEYSTORE_CERTIFICATE_CHAIN, "ssl.keystore.certificate.chain", PASSWORD, NULL, ANY, MEDIUM, \
      PER_BROKER, USED, 0, "Certificate chain in PEM, used with `ssl.keystore.key`.") \
    X(SSL_KEYSTORE_KEY, "ssl.keystore.key", PASSWORD, NULL, ANY, MEDIUM, PER_BROKER, USED, 0, \
      "Private key in PEM.") \
    X(SSL_KEYSTORE_LOCATION, "ssl.keystore.location", STRING, NULL, ANY, MEDIUM, PER_BROKER, \
      USED, 0, \
      "Keystore file: JKS, PKCS12, or PEM with the key and certificates. The format is detected from the content.") \
    X(SSL_KEYSTORE_PASSWORD, "ssl.keystore.password", PASSWORD, NULL, ANY, MEDIUM, PER_BROKER, \
      USED, 0, "Password of the keystore.") \
    X(SSL_KEYSTORE_TYPE, "ssl.keystore.type", STRING, "JKS", ANY, MEDIUM, PER_BROKER, ACCEPTED, 0, \
      "Format of the keystore. Sluice detects it from the content.") \
    X(SSL_PRINCIPAL_MAPPING_RULES, "ssl.principal.mapping.rules", STRING, "DEFAULT", ANY, LOW, \
      READ_ONLY, USED, 0, "Rules that map a certificate's distinguished name to a principal.") \
    X(SSL_PROTOCOL, "ssl.protocol", STRING, "TLSv1.3", ANY, MEDIUM, PER_BROKER, ACCEPTED, 0, \
      "TLS version of the context.") \
    X(SSL_PROVIDER, "ssl.provider", STRING, NULL, ANY, MEDIUM, PER_BROKER, ACCEPTED, 0, \
      "Java security provider for TLS.") \
    X(SSL_SECURE_RANDOM_IMPLEMENTATION, "ssl.secure.random.implementation", STRING, NULL, ANY, LOW, \
      PER_BROKER, ACCEPTED, 0, "Java random generator for TLS.") \
    X(SSL_TRUSTMANAGER_ALGORITHM, "ssl.trustmanager.algorithm", STRING, "PKIX", ANY, MEDIUM, \
      PER_BROKER, ACCEPTED, 0, "Java trust manager algorithm.") \
    X(SSL_TRUSTSTORE_CERTIFICATES, "ssl.truststore.certificates", PASSWORD, NULL, ANY, MEDIUM, \
      PER_BROKER, USED, 0, "Trusted certificates in PEM.") \
    X(SSL_TRUSTSTORE_LOCATION, "ssl.truststore.location", STRING, NULL, ANY, MEDIUM, PER_BROKER, \
      USED, 0, "Truststore file: JKS, PKCS12 or PEM.") \
    X(SSL_TRUSTSTORE_PASSWORD, "ssl.truststore.password", PASSWORD, NULL, ANY, MEDIUM, PER_BROKER, \
      USED, 0, "Password of the truststore.") \
    X(SSL_TRUSTSTORE_TYPE, "ssl.truststore.type", STRING, "JKS", ANY, MEDIUM, PER_BROKER, ACCEPTED, \
      0, "Format of the truststore. Sluice detects it from the content.")

/* clang-format on */

#endif
