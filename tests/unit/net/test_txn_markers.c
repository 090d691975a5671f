// WriteTxnMarkers: what cannot be a producer's marker is refused before anybody is asked to write it.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/rig/net_api.h"
#include "engine/coord/runtime/coord.h"

static void test_nobodys_marker(void **state)
{
    static const struct {
        int64_t id;
        int16_t epoch;
    } nobody[] = {{-1, 0}, {-1, -1}, {5, -1}, {INT64_MIN, INT16_MIN}};
    struct rig *t = rig_new();
    const char *names[] = {rig_topic(t, "t", 2)->name, rig_topic(t, COORD_GROUP_TOPIC, 2)->name};
    for (size_t i = 0; i < SL_ARRAY_LEN(nobody) * SL_ARRAY_LEN(names); i++) {
        int32_t part = 1;
        struct kp_write_txn_markers_request_writable_txn_marker_topic topic = {
            .name = kp_str_of(names[i % 2]), .partition_indexes = &part, .partition_indexes_n = 1};
        struct kp_write_txn_markers_request_writable_txn_marker marker = {.producer_id = nobody[i / 2].id,
                                                                          .producer_epoch =
                                                                              nobody[i / 2].epoch,
                                                                          .topics = &topic,
                                                                          .topics_n = 1};
        struct kp_write_txn_markers_request m = {.markers = &marker, .markers_n = 1};
        struct kp_write_txn_markers_response out;
        RIG_SEND(t, &t->conns[0], &api_write_txn_markers, 1, &m, write_txn_markers_request);
        assert_true(RIG_PEEK(t, &t->conns[0], 1, &out, write_txn_markers_response));
        assert_int_equal(out.markers[0].topics[0].partitions[0].error_code, KERR_UNKNOWN_SERVER_ERROR);
        rig_drop(t, &t->conns[0]);
    }
    rig_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_nobodys_marker)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
