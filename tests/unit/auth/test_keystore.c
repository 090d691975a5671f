// Keystores in every form, each with a key and its certificate with two issuers: CN=leaf, CN=middle and CN=root. Those that only old
// or foreign tools write are in tests/golden/keystores, and protect nothing; the others are made here.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/err.h"
#include "engine/base/rand.h"
#include "engine/auth/keystore_formats.h"
#include "jks_seal.h"
#include "made_keys.h"
#include "tests/unit/base/sample.h"

#include <openssl/pkcs12.h>

#define AT(name) SLUICE_GOLDEN_DIR "/keystores/" name

static char pem[MADE_PATH], locked[MADE_PATH], p12[MADE_PATH];

static int make_stores(void **state)
{
    struct keystore ks = made_keystore();
    PKCS12 *packed = PKCS12_create("store-password", "leaf", ks.key, ks.cert, ks.chain, 0, 0, 0, 0, 0);
    BIO *out = made_file(p12);
    assert_int_equal(i2d_PKCS12_bio(out, packed), 1);
    made_pem(&ks, NULL, pem);
    made_pem(&ks, "key-password", locked);
    BIO_free(out);
    PKCS12_free(packed);
    keystore_free(&ks);
    return 0;
}

static void name_is(X509 *x, const char *want)
{
    char name[64] = "";
    X509_NAME_oneline(X509_get_subject_name(x), name, sizeof(name));
    assert_string_equal(name, want);
}

static void opens(const struct keystore_source *s)
{
    struct keystore ks;
    char err[400] = "";
    if (keystore_load(s, &ks, err, sizeof(err)))
        fail_msg("%s", err);
    EVP_PKEY_CTX *pair = EVP_PKEY_CTX_new(ks.key, NULL);
    assert_int_equal(EVP_PKEY_pairwise_check(pair), 1);
    assert_int_equal(X509_check_private_key(ks.cert, ks.key), 1);
    EVP_PKEY_CTX_free(pair);
    name_is(ks.cert, "/CN=leaf");
    assert_int_equal(sk_X509_num(ks.chain), 2);
    name_is(sk_X509_value(ks.chain, 0), "/CN=middle");
    name_is(sk_X509_value(ks.chain, 1), "/CN=root");
    keystore_free(&ks);
}

static void refused(const struct keystore_source *s, const char *why)
{
    struct keystore ks;
    char err[400] = "";
    assert_true(keystore_load(s, &ks, err, sizeof(err)) < 0);
    if (!strstr(err, why))
        fail_msg("refused for another reason than '%s': %s", why, err);
    assert_null(strstr(err, "-password")); // no secret
}

static void test_files(void **state)
{
    opens(&(struct keystore_source){.location = pem});
    opens(&(struct keystore_source){.location = locked, .key_password = "key-password"});
    opens(&(struct keystore_source){.location = p12, .password = "store-password"});
    opens(&(struct keystore_source){.location = AT("old.p12"), .password = "store-password"});
    opens(&(struct keystore_source){
        .location = AT("store.jks"), .password = "st\xc3\xb6re-password", .key_password = "key-password"});
}

static void test_refusals(void **state)
{
    refused(&(struct keystore_source){0}, "needs a keystore");
    refused(&(struct keystore_source){.location = AT("none")}, "No such file");
    refused(&(struct keystore_source){.location = p12}, "ssl.keystore.password");
    refused(&(struct keystore_source){.location = p12, .password = "x-password"}, "is wrong");
    refused(&(struct keystore_source){.location = AT("store.jks"), .password = "x-password"}, "is wrong");
    refused(&(struct keystore_source){.location = AT("store.jks"), .password = "st\xc3\xb6re-password"},
            "ssl.key.password");
    refused(&(struct keystore_source){.location = locked}, "ssl.key.password");
    refused(&(struct keystore_source){.location = "/proc/self/status", .password = "a-password"},
            "not a JKS, PKCS12 or PEM");
    refused(&(struct keystore_source){.key = "x", .certificates = "y"}, "not a private key in PEM");
    refused(&(struct keystore_source){.key = "x"}, "ssl.keystore.certificate.chain");
    refused(&(struct keystore_source){.certificates = "x"}, "needs ssl.keystore.key");
    refused(&(struct keystore_source){.key = "x", .location = "y"}, "only one of it");
}

static uint8_t *slurp(const char *path, size_t *n)
{
    FILE *f = fopen(path, "rbe");
    uint8_t *p = malloc(1 << 16);
    assert_non_null(f);
    *n = fread(p, 1, (1 << 16) - 1, f);
    p[*n] = 0;
    fclose(f);
    return p;
}

// A value of a properties file whose lines were continued has none of its own any more.
static void test_joined_lines(void **state)
{
    size_t n, k = 0;
    char *text = (char *)slurp(pem, &n);
    opens(&(struct keystore_source){.key = text, .certificates = text});
    for (size_t i = 0; i < n; i++)
        if (text[i] != '\n')
            text[k++] = text[i];
    text[k] = 0;
    opens(&(struct keystore_source){.key = text, .certificates = text});
    free(text);
}

// Damage is told, and nothing is read beyond the end: of a file whose seal is broken, and of one whose seal holds.
static void test_damaged(void **state)
{
    struct sl_rand r;
    size_t n;
    uint8_t *whole = slurp(AT("store.jks"), &n);
    n -= JKS_SEAL;
    sl_rand_seed(&r, 5);
    for (unsigned i = 0; i < sample_of(200, 4000); i++) {
        size_t len = 12 + (size_t)sl_rand_below(&r, i % 2 ? n - 11 : 1) + (i % 2 ? 0 : n - 12);
        uint8_t *p = malloc(len + JKS_SEAL);
        struct keystore_content c = {.key_password = "key-password"};
        memcpy(p, whole, len);
        if (len == n)
            p[4 + sl_rand_below(&r, n - 4)] ^= (uint8_t)(1 + sl_rand_below(&r, 255));
        jks_seal(p, len);
        (void)jks_read(p, len + JKS_SEAL, &c);
        c.password = "other";
        assert_true(jks_read(p, len + JKS_SEAL, &c) < 0);
        keystore_content_free(&c);
        free(p);
    }
    free(whole);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_joined_lines),
        cmocka_unit_test(test_damaged),
    };
    return cmocka_run_group_tests(tests, make_stores, NULL);
}
