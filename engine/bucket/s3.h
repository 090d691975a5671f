// This header declares the parts of the S3 driver (s3.c): addresses, signatures, responses, pacing and
// credentials. For this module, its tests and its fuzzers. Other modules use bucket.h.
#ifndef SLUICE_ENGINE_BUCKET_S3_H
#define SLUICE_ENGINE_BUCKET_S3_H

#include "engine/base/rand.h"
#include "engine/bucket/bucket_private.h"

enum { S3_PREFIX_MAX = 500, S3_TOKEN_MAX = 12288, S3_REGION_MAX = 64, S3_CODE_MAX = 64 };

// Writes the message, and is -EINVAL.
#define S3_REFUSE(err, cap, ...) (snprintf(err, cap, __VA_ARGS__), -EINVAL)

// ---- s3_address.c -------------------------------------------------------------------------------------------------------
struct s3_address {
    char bucket[256];
    char prefix[S3_PREFIX_MAX + 2]; // "", or with a slash at its end; not encoded
    char region[S3_REGION_MAX];
    const char *scheme;
    char host[528]; // with its port, as in the Host header
    char path[528]; // of the bucket: "", or with a slash at its start
    char proxy[1024], ca_file[4096];
    char sse[16], kms_key[2049]; // the encryption that a put requests; empty: it has no such header
};
// Makes no request. 0, or -EINVAL with a message that names the key.
int s3_address_of(const struct config *cfg, struct s3_address *a, char *err, size_t cap);
const char *s3_aws_domain(const char *region);

// ---- s3_sign.c ----------------------------------------------------------------------------------------------------------
struct s3_keys {
    char id[256], secret[256], token[S3_TOKEN_MAX]; // the token may be empty
};

// Appends `text` with all but unreserved characters, and slashes if they are kept, percent-encoded.
void s3_encode(struct sbuf *out, const char *text, bool keep_slashes);

struct s3_signed {
    const char *method, *path, *query; // encoded; the query's pairs are sorted
    const char *const *headers;        // "name:value" in lower case and sorted by name, up to a NULL
    const char *payload_hash, *time;   // as in those headers
    const char *region;
};
// Appends the header "authorization:...", by AWS Signature Version 4. False on lack of memory.
bool s3_sign(const struct s3_signed *q, const struct s3_keys *keys, struct sbuf *out);

// ---- xml.c --------------------------------------------------------------------------------------------------------------
// At the end of each element, with its path such as "Error/Code", and its text if it has no children. False rejects the document.
typedef bool (*xml_element_fn)(void *arg, const char *path, const char *text);
int xml_load(struct bucket_why *why); // 0 or -EACCES; the next call looks again
// After xml_load. False: not well-formed, with a DOCTYPE, rejected, or out of memory.
bool xml_walk(const char *text, size_t n, xml_element_fn fn, void *arg);

// ---- s3_response.c: pure ------------------------------------------------------------------------------------------------
// In printable ASCII, and empty where the body does not say.
struct s3_error {
    char code[S3_CODE_MAX], message[256], region[S3_REGION_MAX];
};
void s3_parse_error(const char *body, size_t n, struct s3_error *out);
// Empties the texts that quote the beginning of `secret`.
void s3_error_hide(struct s3_error *e, const char *secret);
void s3_copy_printable(char *dst, size_t cap, const char *text);

enum s3_verdict { S3_FINAL, S3_AGAIN, S3_SLOW_DOWN, S3_RENEW };
// What a response other than 2xx means for a job: its result with `why` if it is the last, and whether another attempt may do better.
int s3_judge(const struct s3_address *a, enum job_kind kind, int status, const struct s3_error *e,
             enum s3_verdict *verdict, struct bucket_why *why);

// Fills j->page from a response of ListObjectsV2. NULL, or what is wrong with it.
const char *s3_parse_listing(const char *body, size_t n, const char *store_prefix, struct job *j);

// Temporary credentials, and when they expire in seconds since 1970: from STS's XML, or the JSON of the other services.
bool s3_parse_keys(const char *body, size_t n, bool xml, struct s3_keys *keys, int64_t *expires);
// Copies a key or token without the white space around it. False: too long, or not printable ASCII.
bool s3_copy_word(char *dst, size_t cap, const char *text);

// ---- s3_pace.c: what the threads learn together about the store's health ----------------------------------------------------
struct s3_pace {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct sl_rand rand;
    uint64_t successes;
    int64_t failing_since_ms, failed_ms; // 0 after a success
    uint32_t in_flight, limit;           // 0: no limit
    int64_t limited_ms;
};
void s3_pace_init(struct s3_pace *p);
void s3_pace_destroy(struct s3_pace *p);
// Waits for a place among the requests in flight, and returns the time for s3_pace_leave. 0: the job is abandoned.
int64_t s3_pace_enter(struct s3_pace *p, const struct job *j);
void s3_pace_leave(struct s3_pace *p, const struct job *j, int64_t entered_ms, enum s3_verdict verdict,
                   bool success);
// Before another attempt, the first of which is number 1.
void s3_pace_pause(struct s3_pace *p, const struct job *j, uint32_t attempt);

// ---- s3_credentials.c ---------------------------------------------------------------------------------------------------
struct s3_credentials;
// Makes no request. `a` outlives them. 0, -ENOMEM, or -EINVAL with a message that names the key.
int s3_credentials_open(const struct config *cfg, const struct s3_address *a, struct s3_credentials **out,
                        char *err, size_t cap);
void s3_credentials_close(struct s3_credentials *c);
// The keys in force, fetched or renewed if they are due. 0, or a result for the job, with its `why`.
int s3_credentials_get(struct s3_credentials *c, struct job *j, struct s3_keys *out);
// The store says that these have expired. False: there are no others to be had.
bool s3_credentials_expired(struct s3_credentials *c, const struct s3_keys *used);

// ---- s3_profile.c -------------------------------------------------------------------------------------------------------
// Pure, but overwrites `text`. NULL, or what is wrong with the profile.
const char *s3_parse_profile(char *text, const char *profile, struct s3_keys *keys);
// The keys of AWS_PROFILE in AWS_SHARED_CREDENTIALS_FILE, with AWS's defaults for both. 0, or -EINVAL with a message.
int s3_read_profile(struct s3_keys *keys, char *err, size_t cap);

// ---- s3.c ---------------------------------------------------------------------------------------------------------------
struct s3 {
    struct s3_address address;
    struct s3_credentials *credentials;
    struct s3_pace pace;
    uint32_t second_ms;  // the unit of its timeouts, which tests shorten
    uint32_t connect_ms; // for a connection with its TLS handshake
    uint32_t list_silence_s;
    _Atomic bool
        never_continues; // the store has taken an upload without the `100 Continue` that it was asked for
};
int s3_open(const struct config *cfg, struct store *out, char *err, size_t cap);

#endif
