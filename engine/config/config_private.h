/* What the config module's files share: rows as structs, values, and the parser of one value. */
#ifndef SLUICE_ENGINE_CONFIG_CONFIG_PRIVATE_H
#define SLUICE_ENGINE_CONFIG_CONFIG_PRIVATE_H

#include "engine/base/arena.h"
#include "engine/config/config.h"
#include "engine/config/config_text.h"
#include "engine/config/memory_plan.h"

#include <errno.h>

enum cfg_check_kind {
    CFG_CHECK_ANY,
    CFG_CHECK_RANGE, /* lo..hi, or dlo..dhi for a DOUBLE */
    CFG_CHECK_ONE_OF,
    CFG_CHECK_NOCASE,
    CFG_CHECK_ITEMS,
    CFG_CHECK_NOT_EMPTY,
    CFG_CHECK_GZIP_LEVEL,
    CFG_CHECK_THROTTLED
};

struct cfg_check {
    enum cfg_check_kind kind;
    bool not_empty; /* a list needs an item */
    int64_t lo, hi; /* both included */
    double dlo, dhi;
    const char *words; /* "a|b|c", or NULL for any word */
};

enum cfg_flags { CFG_FLAG_0 = 0, CFG_FLAG_INTERNAL = 1, CFG_FLAG_OPTIONAL = 2 };

/* What broker rows and topic rows have in common. */
struct cfg_spec {
    const char *name;
    enum cfg_type type;
    const char *fallback; /* the default as text; NULL is null */
    struct cfg_check check;
    enum cfg_meaning meaning;
    enum cfg_flags flags;
    const char *doc;
};

/* Of a key that a broker may be given while it runs; NULL: it is not known. */
const struct cfg_spec *config_dynamic_spec(const char *key);

/* Whether Kafka lets the key change at runtime while this broker reads it at startup only. */
bool config_needs_restart(const char *key);

struct cfg_row {
    struct cfg_spec spec;
    enum cfg_importance importance;
    enum cfg_update update;
};

/* How a topic key's value is kept in struct topic_config. */
enum topic_field_kind {
    TOPIC_FIELD_NONE,    /* not at all */
    TOPIC_FIELD_NUMBER,  /* int64_t */
    TOPIC_FIELD_FLAG,    /* bool */
    TOPIC_FIELD_PRESENT, /* bool: it has a value */
    TOPIC_FIELD_OFFSETS, /* struct offset_range */
    TOPIC_FIELD_LEADER,  /* struct leader_choice */
    TOPIC_FIELD_REAL,    /* double */
    TOPIC_FIELD_POLICY,  /* CFG_CLEANUP_ bits */
    TOPIC_FIELD_CODEC,   /* enum cfg_compression */
    TOPIC_FIELD_STAMP    /* enum cfg_timestamp_type */
};

struct topic_field {
    enum topic_field_kind kind;
    size_t offset;
};

#define TOPIC_SYNONYMS_MAX 3

struct topic_synonyms {
    size_t count;
    struct {
        enum cfg_key key;
        int64_t unit; /* the broker key's value times this is the topic's */
    } at[TOPIC_SYNONYMS_MAX];
};

struct topic_row {
    struct cfg_spec spec;
    struct topic_field field;
    struct topic_synonyms synonyms;
};

extern const struct cfg_row cfg_rows[CFG_KEY_COUNT];
extern const struct topic_row topic_rows[TOPIC_KEY_COUNT];

/* One parsed value; owns its text and list. */
struct cfg_value {
    char *text;     /* canonical; NULL is null */
    int64_t number; /* INT, SHORT, LONG; BOOLEAN as 0 or 1 */
    double real;    /* DOUBLE */
    struct cfg_list list;
    enum cfg_from from;
};

/* One setting as it was brought: what it says is looked at once all are there. */
struct cfg_setting {
    char *key, *value, *where; /* where: "file:line", or NULL */
    enum cfg_from from;
    bool counts; /* the last and strongest of its key */
};

struct cfg_notice {
    char *text;
    bool warning;
};

/* listener.name.LISTENER.[MECHANISM.]KEY, for keys that single listeners can have. */
struct cfg_scoped {
    char listener[64];  /* upper case */
    char mechanism[16]; /* of SASL; empty: all */
    enum cfg_key key;
    char *text;
    char name[192]; /* the whole key, in lower case */
};

#define CFG_LISTENERS_MAX 32

/* Variables of the images that are applied when the other settings are known. Each name of a user is followed by its password. */
enum env_slot {
    ENV_CLIENT_USERS,
    ENV_CLIENT_PASSWORDS,
    ENV_BROKER_USER,
    ENV_BROKER_PASSWORD,
    ENV_CONTROLLER_USER,
    ENV_CONTROLLER_PASSWORD,
    ENV_OLD_CLIENT_USERS,
    ENV_OLD_CLIENT_PASSWORDS,
    ENV_ALLOW_PLAINTEXT,
    ENV_TLS_TYPE,
    ENV_TLS_PASSWORD,
    ENV_TLS_TRUSTSTORE,
    ENV_INITIAL_CONTROLLERS,
    ENV_MOUNTED_CONFIG,
    ENV_LOG_DIRS,
    ENV_TOPICS,
    ENV_TOPICS_SEPARATOR,
    ENV_SLOTS
};

enum { CFG_LAYER_CLUSTER, CFG_LAYER_BROKER, CFG_LAYERS };

struct config {
    const struct config *below;               /* of an overlay: what it lies on */
    char *dynamic[CFG_LAYERS][CFG_KEY_COUNT]; /* of an overlay: what each layer sets, as it was given */
    struct cfg_value values[CFG_KEY_COUNT];
    struct cfg_listener listeners[CFG_LISTENERS_MAX];
    struct cfg_listener advertised[CFG_LISTENERS_MAX];
    struct cfg_listener controller; /* cfg_controller */
    bool clustered, zookeeper;
    size_t listener_count;
    size_t advertised_count;
    /* What advertised.listeners has for the other controller listeners. */
    struct cfg_listener further_controllers[CFG_LISTENERS_MAX];
    size_t further_controller_count;
    struct cfg_setting *settings; /* until config_finish */
    size_t setting_count;
    struct cfg_scoped *scoped;
    size_t scoped_count;
    struct cfg_notice *notices;
    size_t notice_count;
    struct {
        bool read, bitnami;                     /* there was config_load_env, with variables of Bitnami's */
        bool bitnami_hint;                      /* one of its variables that do not begin with KAFKA_CFG_ */
        const char *root;                       /* of config_load_container; NULL: no file is looked at */
        size_t keys;                            /* variables that set a key */
        char *held[ENV_SLOTS];                  /* NULL: not set, or empty */
        const struct env_variable *commands[2]; /* that compute the node's id, and the voters */
        char *refusal; /* why a variable could not be read; config_finish fails with it */
        const struct declared_topic *topics; /* in `arena` */
        struct arena arena;
    } env;
    struct memory_plan memory_plan; /* memory_plan_adopt; zeros: none */
    struct state_budget *state;     /* likewise; owned */
    bool finished;
};

/* Keeps what a key says for one listener; of two alike the first counts. */
void config_scope(struct config *c, const char *listener, const char *mechanism, enum cfg_key key,
                  const char *text);
/* What variables mean together: config_env_keys.c before config_resolve, the two others once the listeners are known. */
int config_env_keys(struct config *c, char *err, size_t err_len);
int config_env_tls(struct config *c, char *err, size_t err_len);
int config_env_logins(struct config *c, char *err, size_t err_len);
/* As cfg_listener_str, while the configuration is being finished. */
const char *config_listener_text(const struct config *c, const char *listener, enum cfg_key key);

/* config_tier.c: warnings and checks of tiered storage, at the very end of config_finish and for a dynamic change. */
int config_finish_tier(struct config *c, char *err, size_t err_len);
int config_tier_check_dynamic(const struct config *now, const struct config *next, char *err, size_t err_len);

/* Like snprintf into err, and returns -EINVAL: `return config_fail(err, n, "...")`. */
#define config_fail(err, cap, ...) sl_fail(err, cap, -EINVAL, __VA_ARGS__)

/* strdup and friends that panic when there is no memory: configuration is read once, at start. */
char *config_strndup(const char *s, size_t len);
void *config_calloc(size_t n, size_t size);
/* An array of n elements, with room for one more. */
void *config_grow(void *array, size_t n, size_t size);

/* A sentence for config_notice. */
__attribute__((format(printf, 3, 4))) void config_note(struct config *c, bool warning, const char *fmt, ...);

/* ---- settings as they were brought: config_set.c ---- */
void config_bring(struct config *c, const char *key, const char *value, enum cfg_from from,
                  const char *where);
/* Gives every setting that counts to its key. */
int config_resolve(struct config *c, char *err, size_t err_len);
/* What the setting says for `key` of the table, with placeholders filled in; *v owns its memory. */
int config_check_setting(struct config *c, const struct cfg_setting *s, int key, struct cfg_value *v,
                         char *err, size_t err_len);
void config_settings_free(struct config *c);
/* The setting of `key` that counts, or NULL. */
const struct cfg_setting *config_setting(const struct config *c, const char *key);

/* The one that would count of those brought so far, or NULL. Valid until the next config_bring. */
struct cfg_setting *config_strongest(struct config *c, const char *key);

/* ---- files: config_text.c, config_file.c ---- */
/* Bytes of a character at p that is seen as a blank, or not at all, 0 for others: what is copied from a web page or a
 * document has them. */
size_t config_blank_len(const char *p);
/* Cuts off blanks, those of documents and web pages too, at both ends, in place. */
char *config_trim_text(char *s);

/* Calls `each` for each key and value of a properties file's text in UTF-8, with the line where it begins; what it returns but 0
 * ends it. */
int config_read_properties(const char *name, const char *text, size_t len, config_each *each, void *arg,
                           char *err, size_t err_len);
/* A whole file of at most 1 MiB, in fresh memory; NULL with err. *rc: 0 or -errno. */
char *config_read_file(const char *path, size_t *len, int *rc, char *err, size_t err_len);

/* ---- placeholders, ${env:NAME} and the like: config_providers.c ---- */
/* The setting's value with what config.providers give for its placeholders; fresh memory, or NULL with err. */
char *config_fill(struct config *c, const struct cfg_setting *s, char *err, size_t err_len);

/* ---- keys that are not in the table: config_unknown.c ---- */
/* Notes what becomes of a setting with such a key; -ENOENT when it would be unsafe to go on without it. */
int config_unknown_key(struct config *c, const struct cfg_setting *s, char *err, size_t err_len);
/* Whether a broker of any version, a plugin of its or its authorizer knows the key. */
bool config_is_foreign_key(const char *key);
/* The key behind a SASL mechanism's name, as in scram-sha-256.sasl.jaas.config. */
const char *config_skip_mechanism(const char *key);
/* config_claims.c: keys that no broker has, but that say which protocols the listeners use. The check fails with -ENOENT if one is
 * not true. */
bool config_is_claim(const char *key);
int config_check_claims(struct config *c, char *err, size_t err_len);
/* How many bytes at the beginning of a text can be a key's. */
size_t config_key_span(const char *text);

/* Parses and checks text for a row. On success *out owns fresh memory; on failure it is untouched, and err
 * says "name=text: must ...". Returns 0 or -EINVAL. */
int config_value_parse(const struct cfg_spec *s, const char *text, struct cfg_value *out, char *err,
                       size_t err_len);
void config_value_clear(struct cfg_value *v);

/* The same with Kafka's words for a refusal: "Invalid value x for configuration name: ...". */
int config_value_read(const struct cfg_spec *s, const char *text, struct cfg_value *out, char *err,
                      size_t err_len);
void config_refusal(const struct cfg_spec *s, const char *value, char *err, size_t len);
void config_double_text(double d, char *buf, size_t len);

/* Refuses a log directory in quotes, unless the broker has stored its data under that name. Reads the disk. */
int config_check_quoted_dirs(const struct config *c, char *err, size_t err_len);

/* Whether text begins with a quote, which no number and no word does. */
bool config_is_quoted(const char *text);

/* Cuts blanks off both ends, in place. */
char *config_trim(char *s);

/* The allowed values of a row in words, "between 1 and 10", into buf; "" when anything goes. */
const char *config_allowed(const struct cfg_spec *s, char *buf, size_t len);

/* True when `word` is one of "a|b|c"; *index its place. nocase ignores case. */
bool config_word_in(const char *words, const char *word, bool nocase, size_t *index);

/* Parts of config_finish: config_env.c, config_checks.c, config_listeners.c. */
int config_env_defaults(struct config *c, char *err, size_t err_len);
/* config_env_volumes.c: the default of log.dirs, valid as long as c; and the settings files. 0, or -errno with a message. */
int config_env_data_dir(struct config *c, const char **dir, char *err, size_t err_len);
int config_env_load_mounted(struct config *c, char *err, size_t err_len);
/* config_legacy.c: host.name, port, advertised.host.name and advertised.port become listeners and advertised.listeners. */
bool config_is_address_key(const char *key);
int config_legacy_addresses(struct config *c, char *err, size_t err_len);
/* config_dirs.c: false, with Kafka's message in err, if cordoned.log.dirs has an entry that is not in log.dirs. */
bool config_cordons_valid(const struct config *c, char *err, size_t err_len);
int config_finish_checks(struct config *c, char *err, size_t err_len);
int config_finish_listeners(struct config *c, char *err, size_t err_len);
int config_finish_quorum(struct config *c, char *err, size_t err_len);

/* The first of a topic row's synonyms that has a value; count of them when none has. */
size_t topic_synonym_pick(const struct config *c, const struct topic_row *row);

#endif
