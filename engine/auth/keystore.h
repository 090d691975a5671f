// Key stores: a private key and its certificates, from any of the forms in which people have them.
//
// What a file is, its first bytes say, whatever ssl.keystore.type is: Java's JKS, PKCS12 (that of old Javas too), or PEM with key
// and certificates in one file. PEM may also stand in the configuration itself, and there its lines may have been joined.
//
// The certificates are put in the order in which a server sends them: the key's own first, then each one's issuer.
#ifndef SLUICE_ENGINE_AUTH_KEYSTORE_H
#define SLUICE_ENGINE_AUTH_KEYSTORE_H

#include <openssl/evp.h>
#include <openssl/x509.h>
#include <stddef.h>
#include <stdint.h>

struct keystore {
    EVP_PKEY *key;
    X509 *cert;
    STACK_OF(X509) * chain; // behind the certificate; may be empty
};
// Values of ssl.keystore.location, ssl.key.password and so on; NULL where a key is not set.
struct keystore_source {
    const char *location, *password, *key_password, *key, *certificates;
};

// Reads files at once: not for a reactor that serves. 0; or -EINVAL, with `err` naming the key that is at fault and never a secret.
int keystore_load(const struct keystore_source *s, struct keystore *out, char *err, size_t cap);
void keystore_free(struct keystore *ks);

// The certificates that a trust store trusts, from the values of ssl.truststore.location, .password and .certificates (NULL: not
// set). They are those that Java trusts: all of PEM; of JKS and PKCS12 those that were imported as trusted, and the own certificate of
// each private key, but not its issuers. The caller frees them with sk_X509_pop_free. Errors as keystore_load's.
int truststore_load(const char *location, const char *password, const char *inline_pem,
                    STACK_OF(X509) * *anchors, char *err, size_t cap);

// ---- between the files -------------------------------------------------------------------------------------------------
enum keystore_fault {
    KEYSTORE_DAMAGED = -1,      // not what it says it is
    KEYSTORE_PASSWORD = -2,     // does not fit, or the file is damaged
    KEYSTORE_KEY_PASSWORD = -3, // the store opened, and its key did not
    KEYSTORE_NO_KEY = -4,
    KEYSTORE_NO_LEGACY = -5, // its ciphers are those of old Javas, and this machine's OpenSSL lacks them
};
const char *keystore_fault_text(int fault);
uint8_t *keystore_read_file(const char *path, size_t *n); // malloc'd; NULL with errno
void keystore_pem_certs(const char *p, size_t n, STACK_OF(X509) * certs);
// Adds what the bytes of a trust store trust. NULL, or what is wrong with them.
const char *truststore_read(const uint8_t *p, size_t n, const char *password, STACK_OF(X509) * anchors);
// The same of a JKS file; without a password its seal is not checked, as in Java. 0 or a fault.
int jks_anchors(const uint8_t *p, size_t n, const char *password, STACK_OF(X509) * anchors);
// jks.c: the first private key of a JKS file, and what certificates it has. 0 or a fault. *key and what is in `certs` are the
// caller's, after a fault too.
int jks_read(const uint8_t *p, size_t n, const char *password, const char *key_password, EVP_PKEY **key,
             STACK_OF(X509) * certs);

#endif
