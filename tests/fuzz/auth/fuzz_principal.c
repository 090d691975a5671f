// A line of mapping rules, and behind it a distinguished name in DER: no NUL gets into the name, and what rules make is bounded.
#include "engine/auth/principal.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *at = size ? memchr(data, '\n', SL_MIN(size, (size_t)200)) : NULL;
    if (!at)
        return 0;
    char err[400], *text = strndup((const char *)data, (size_t)(at++ - data));
    struct principal_rules *rules = principal_rules_parse(text, err, sizeof(err));
    X509_NAME *name = d2i_X509_NAME(NULL, &at, data + size - at);
    struct sbuf dn = {0}, user = {0};
    if (name && !principal_dn(name, &dn))
        SL_ASSERT(strlen(sbuf_cstr(&dn)) == dn.len);
    if (rules && !principal_rules_apply(rules, name ? sbuf_cstr(&dn) : "CN=a,O=b", &user))
        SL_ASSERT(user.len <= PRINCIPAL_NAME_MAX && strlen(sbuf_cstr(&user)) == user.len);
    struct kerberos_rules *kerberos = kerberos_rules_parse(text, err, sizeof(err));
    if (kerberos && !kerberos_rules_apply(kerberos, "R", size % 2 ? "ab/c@R" : "ab@R", &user))
        SL_ASSERT(user.len <= PRINCIPAL_NAME_MAX && !strpbrk(sbuf_cstr(&user), "/@"));
    kerberos_rules_free(kerberos);
    sbuf_free(&dn);
    sbuf_free(&user);
    X509_NAME_free(name);
    principal_rules_free(rules);
    free(text);
    return 0;
}
