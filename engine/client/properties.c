// This file lists the properties that security.c, node.c and engine/auth/tls_client.c read. See properties.h.
#include "engine/client/properties.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "engine/client/security_private.h"

// Each list has patterns for KEY=VALUE.
static const char *const ALWAYS[] = {"bootstrap.servers=*",
                                     "security.protocol=*",
                                     "config.providers*",
                                     "client.dns.lookup=use_all_dns_ips",
                                     "metadata.cluster.check.enable=*",
                                     NULL};

static const char *const WITH_TLS[] = {"ssl.truststore.location=*",
                                       "ssl.truststore.password=*",
                                       "ssl.truststore.certificates=*",
                                       "ssl.truststore.type=*", // a store's type is recognized by its content
                                       "ssl.keystore.type=*",
                                       "ssl.keystore.location=*",
                                       "ssl.keystore.password=*",
                                       "ssl.keystore.key=*",
                                       "ssl.keystore.certificate.chain=*",
                                       "ssl.ca.location=*",
                                       "ssl.ca.pem=*",
                                       "ssl.certificate.location=*",
                                       "ssl.certificate.pem=*",
                                       "ssl.key.location=*",
                                       "ssl.key.pem=*",
                                       "ssl.key.password=*",
                                       "ssl.enabled.protocols=*",
                                       "ssl.endpoint.identification.algorithm=*",
                                       "enable.ssl.certificate.verification=*",
                                       NULL};

static const char *const WITH_SASL[] = {"sasl.mechanism=*", "sasl.mechanisms=*", "sasl.jaas.config=*",
                                        "sluice.jaas.file=*", NULL};

static const char *const WITH_PASSWORD[] = {"sasl.username=*", "sasl.password=*", NULL};

static const char *const WITH_KERBEROS[] = {"sasl.kerberos.service.name=*", "sasl.kerberos.principal=*",
                                            "sasl.kerberos.keytab=*", NULL};

static const char *const WITH_OAUTH[] = {
    "sasl.oauthbearer.token.endpoint.url=*",
    "sasl.oauthbearer.client.id=*",
    "sasl.oauthbearer.client.secret=*",
    "sasl.oauthbearer.client.credentials.client.id=*",
    "sasl.oauthbearer.client.credentials.client.secret=*",
    "sasl.oauthbearer.scope=*",
    "sasl.oauthbearer.extensions=*",
    "sasl.oauthbearer.header.urlencode=*",
    "sasl.oauthbearer.method=oidc",
    "sasl.oauthbearer.method=OIDC",
    "sasl.login.callback.handler.class=org.apache.kafka.*.OAuthBearerLoginCallbackHandler",
    "sasl.login.connect.timeout.ms=*",
    "sasl.login.read.timeout.ms=*",
    "sasl.login.retry.backoff.ms=*",
    "sasl.login.retry.backoff.max.ms=*",
    "sasl.oauthbearer.assertion.file=*",
    "sasl.oauthbearer.grant.type=client_credentials",
    "sasl.oauthbearer.grant.type=urn:ietf:params:oauth:grant-type:jwt-bearer",
    "sasl.oauthbearer.jwt.retriever.class=org.apache.kafka.*JwtRetriever",
    "https.ca.location=*",
    "https.ca.pem=*",
    NULL};

static bool lists(const char *const *patterns, const char *property)
{
    while (*patterns && fnmatch(*patterns, property, 0) != 0)
        patterns++;
    return *patterns != NULL;
}

bool link_security_applies(const struct link_security *s, const char *key)
{
    char property[256]; // the patterns need no more of it
    const char *value = link_security_get(s, key);
    const char *const *of_mechanism = s->who.mechanism == SASL_OAUTHBEARER ? WITH_OAUTH
                                      : s->who.mechanism == SASL_GSSAPI    ? WITH_KERBEROS
                                                                           : WITH_PASSWORD;
    SL_ASSERT(s->finished);
    if (s->bad_extension && strcmp(key, "sasl.oauthbearer.extensions") == 0)
        return false;
    (void)snprintf(property, sizeof(property), "%.100s=%.150s", key, value ? value : "");
    return lists(ALWAYS, property) || (s->tls && lists(WITH_TLS, property)) ||
           (s->sasl && (lists(WITH_SASL, property) || lists(of_mechanism, property)));
}
