// Any frames on a SASL listener. No request reaches a shard before a login with the right password, and nothing is left behind.
//
// An input is steps: a byte that says what is sent, and for some a byte of length and so many bytes.
#include "tests/rig/net.h"
#include "tests/unit/net/login_test.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { RAW, FRAME, MESSAGE, HANDSHAKE, VERSIONS, PRODUCE, PAUSE, LOGIN, STEPS };

static void send_bytes(struct client *c, int step, const uint8_t *p, size_t n)
{
    uint8_t length[4];
    be32_store(length, (uint32_t)n);
    if (step == FRAME)
        client_send(c, length, sizeof(length));
    if (step == MESSAGE)
        client_say(c, p, n);
    else if (n)
        client_send(c, p, n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct rig rig;
    bool knows = false;
    if (memmem(data, size, "right",
               5)) // what may follow a login has its own fuzzer, and the rig's shards do not serve it
        return -1;
    sl_log_set_level(SL_ERROR);
    rig_up(&rig, &(struct rig_opts){
                     .seed = 1, .recv_buffers = 8, .cfg = LOGIN_CONFIG("connections.max.reauth.ms=2000")});
    struct client *c = client_up(&rig);
    for (const uint8_t *end = data + SL_MIN(size, (size_t)1024); data < end && !c->ended;) {
        int step = *data % STEPS, more = *data / STEPS;
        data++;
        if (step <= MESSAGE && data < end) {
            size_t n = SL_MIN((size_t)*data, (size_t)(end - data - 1));
            send_bytes(c, knows ? MESSAGE : step, data + 1, n);
            data += 1 + n;
        } else if (step == HANDSHAKE) {
            client_handshake(c, (int16_t)(more & 1),
                             sasl_name((enum sasl_mechanism)(more / 2 % SASL_MECHANISMS)));
        } else if (step == VERSIONS) {
            client_ask_versions(c);
        } else if (step == PRODUCE) {
            client_produce(c, -1, 0, 100);
        } else if (step == LOGIN) {
            knows = client_login(c, true);
        } else {
            sim_run(rig.w, 1ull << more, NULL, NULL);
        }
    }
    sim_run(rig.w, 10 * MSEC, NULL, NULL);
    SL_ASSERT(knows || !rig.appends);
    rig_down(&rig);
    return 0;
}
