/* CRC-32C with the processor's instructions: SSE4.2 and PCLMULQDQ on x86-64, CRC32 and PMULL on arm64. The crc32
 * instruction has a latency of 2 or 3 cycles and a throughput of 1, so three lanes side by side keep it busy. A block
 * is three lanes of equal length L; its register is
 *
 *     lane0 * x^(16 L) + lane1 * x^(8 L) + lane2
 *
 * modulo the polynomial. The two multiplications are one carry-less multiplication each of the
 * 32-bit register by a constant; the 64-bit sum goes through one more crc32, which reduces it and multiplies
 * it by x^32. In reflected form a product of two 32-bit values is off by one bit, hence the constants x^(8 k
 * - 33).
 */
#include "engine/base/crc32c_private.h"

#ifdef CRC32C_HARDWARE
#include "engine/base/bytes.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define CRC_TARGET __attribute__((target("sse4.2,pclmul")))
#define crc_u8     _mm_crc32_u8
#define crc_u64    _mm_crc32_u64
#define crc_fence  _mm_sfence
typedef __m128i crc_vector;

static bool crc_supported(void)
{
    __builtin_cpu_init();
    return __builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("pclmul");
}

CRC_TARGET static inline uint64_t crc_clmul(uint64_t a, uint64_t b)
{
    __m128i p = _mm_clmulepi64_si128(_mm_cvtsi64_si128((long long)a), _mm_cvtsi64_si128((long long)b), 0x00);
    return (uint64_t)_mm_cvtsi128_si64(p);
}

CRC_TARGET static inline __attribute__((always_inline)) crc_vector copy_get(const uint8_t *p)
{
    return _mm_loadu_si128((const __m128i *)(const void *)p);
}

CRC_TARGET static inline __attribute__((always_inline)) void copy_put(uint8_t *d, crc_vector v, bool around)
{
    if (around)
        _mm_stream_si128((__m128i *)(void *)d, v);
    else
        _mm_storeu_si128((__m128i *)(void *)d, v);
}
#else
#include <arm_acle.h>
#include <arm_neon.h>
#include <sys/auxv.h>

#define CRC_TARGET             __attribute__((target("+crc+crypto")))
#define crc_u8                 __crc32cb
#define crc_u64(reg, w)        __crc32cd((uint32_t)(reg), w)
#define copy_get               vld1q_u8
/* Ordinary stores: these processors bypass the cache by themselves when whole lines are written in a row. */
#define copy_put(d, v, around) vst1q_u8(d, v)
#define crc_fence()            ((void)0)
typedef uint8x16_t crc_vector;

static bool crc_supported(void)
{
    unsigned long has = getauxval(AT_HWCAP);
    return (has & HWCAP_CRC32) && (has & HWCAP_PMULL);
}

CRC_TARGET static inline uint64_t crc_clmul(uint64_t a, uint64_t b)
{
    return vgetq_lane_u64(vreinterpretq_u64_p128(vmull_p64(a, b)), 0);
}
#endif

/* Lane lengths, largest first: long ones to spread the cost of joining, short ones for small batches. */
#define LANE_L 2048u
#define LANE_M 256u
#define LANE_S 64u
#define LINE   64u /* of the cache */

/* Copies of so many bytes at once are beyond what a core's own cache keeps for their next reader. */
#define AROUND_MIN (256u << 10)

/* Constants of one lane length: for lane1 (x^(8 L - 33)) and lane0 (x^(16 L - 33)). */
struct crc_fold {
    uint64_t one;
    uint64_t two;
};
static struct crc_fold fold_l, fold_m, fold_s;

static void crc_fold_init(struct crc_fold *f, uint64_t lane)
{
    f->one = crc32c_xpow(8 * lane - CRC32C_HARDWARE_MUL_BIAS);
    f->two = crc32c_xpow(16 * lane - CRC32C_HARDWARE_MUL_BIAS);
}

bool crc32c_hardware_init(void)
{
    if (!crc_supported())
        return false;
    crc_fold_init(&fold_l, LANE_L);
    crc_fold_init(&fold_m, LANE_M);
    crc_fold_init(&fold_s, LANE_S);
    return true;
}

/* Joins the three lanes of a block. */
CRC_TARGET static inline uint32_t crc_join(uint64_t c0, uint64_t c1, uint64_t c2, const struct crc_fold *f)
{
    uint64_t sum = crc_clmul(c0, f->two) ^ crc_clmul(c1, f->one);
    return (uint32_t)(crc_u64(0, sum) ^ c2);
}

/* One block of three lanes of `lane` bytes, a multiple of 16. */
CRC_TARGET static inline __attribute__((always_inline)) uint32_t
crc_block(uint32_t reg, const uint8_t *p, uint32_t lane, const struct crc_fold *f)
{
    uint64_t c0 = reg, c1 = 0, c2 = 0;
    const uint8_t *end = p + lane;
    /* The processor's own prefetcher does not follow three short lanes, and bytes from a disk are in no cache. A prefetch cannot fault. */
    for (uintptr_t ahead = (uintptr_t)p + 3 * LANE_L; p != end; p += 16, ahead += 3 * 16) {
        __builtin_prefetch(
            (const void *)ahead); // NOLINT(performance-no-int-to-ptr): it may lie beyond the buffer
        c0 = crc_u64(c0, le64_load(p));
        c1 = crc_u64(c1, le64_load(p + lane));
        c2 = crc_u64(c2, le64_load(p + 2 * lane));
        c0 = crc_u64(c0, le64_load(p + 8));
        c1 = crc_u64(c1, le64_load(p + lane + 8));
        c2 = crc_u64(c2, le64_load(p + 2 * lane + 8));
    }
    return crc_join(c0, c1, c2, f);
}

/* A log's tail is in no cache, and a batch is often in another core's. Without a prefetch the three lanes wait for each line in turn. */
static inline __attribute__((always_inline)) void copy_prefetch(const uint8_t *d, const uint8_t *p, size_t at,
                                                                bool around)
{
    uintptr_t from = (uintptr_t)p + at, to = (uintptr_t)d + at; /* they may lie beyond the buffers */
    __builtin_prefetch((const void *)from); // NOLINT(performance-no-int-to-ptr): see above
    if (!around)
        __builtin_prefetch((const void *)to, 1); // NOLINT(performance-no-int-to-ptr): see above
}

/* The same as crc_block, and copies: each 16 bytes are loaded and stored once as a vector, and fed to crc32 from the cache
 * line that is then at hand. */
CRC_TARGET static inline __attribute__((always_inline)) uint32_t
crc_block_copy(uint32_t reg, uint8_t *d, const uint8_t *p, uint32_t lane, const struct crc_fold *f,
               bool around)
{
    uint64_t c0 = reg, c1 = 0, c2 = 0;
    const uint8_t *end = p + lane;
    size_t ahead = 3 * (size_t)lane; /* the next block, of which each step covers 48 bytes */
#pragma GCC unroll 4
    for (; p != end; p += 16, d += 16, ahead += 2 * 16) {
        if (lane == LANE_L)
            copy_prefetch(d, p, ahead, around);
        crc_vector v0 = copy_get(p);
        crc_vector v1 = copy_get(p + lane);
        crc_vector v2 = copy_get(p + 2 * lane);
        c0 = crc_u64(c0, le64_load(p));
        c1 = crc_u64(c1, le64_load(p + lane));
        c2 = crc_u64(c2, le64_load(p + 2 * lane));
        c0 = crc_u64(c0, le64_load(p + 8));
        c1 = crc_u64(c1, le64_load(p + lane + 8));
        c2 = crc_u64(c2, le64_load(p + 2 * lane + 8));
        copy_put(d, v0, around);
        copy_put(d + lane, v1, around);
        copy_put(d + 2 * lane, v2, around);
    }
    return crc_join(c0, c1, c2, f);
}

CRC_TARGET uint32_t crc32c_hardware_mul(uint32_t a, uint32_t b)
{
    return (uint32_t)crc_u64(0, crc_clmul(a, b));
}

CRC_TARGET uint32_t crc32c_hardware(uint32_t reg, const uint8_t *p, size_t n)
{
    for (; n >= 3 * LANE_L; p += 3 * LANE_L, n -= 3 * LANE_L)
        reg = crc_block(reg, p, LANE_L, &fold_l);
    for (; n >= 3 * LANE_M; p += 3 * LANE_M, n -= 3 * LANE_M)
        reg = crc_block(reg, p, LANE_M, &fold_m);
    for (; n >= 3 * LANE_S; p += 3 * LANE_S, n -= 3 * LANE_S)
        reg = crc_block(reg, p, LANE_S, &fold_s);
    uint64_t r = reg;
    for (; n >= 8; p += 8, n -= 8)
        r = crc_u64(r, le64_load(p));
    reg = (uint32_t)r;
    for (; n > 0; p++, n--)
        reg = crc_u8(reg, *p);
    return reg;
}

/* Long copies go around the cache: they would not stay in it, and the lines they fill need not be read first. dst gets
 * aligned; the fence orders the stores before whatever tells of them. */
CRC_TARGET static uint32_t copy_around(uint32_t reg, uint8_t **dst, const uint8_t **src, size_t *n)
{
    uint8_t *d = *dst;
    const uint8_t *p = *src;
    size_t left = *n;
    for (; (uintptr_t)d % 64; d++, p++, left--) {
        *d = *p;
        reg = crc_u8(reg, *p);
    }
    for (; left >= 3 * LANE_L; d += 3 * LANE_L, p += 3 * LANE_L, left -= 3 * LANE_L)
        reg = crc_block_copy(reg, d, p, LANE_L, &fold_l, true);
    crc_fence();
    *dst = d;
    *src = p;
    *n = left;
    return reg;
}

CRC_TARGET uint32_t crc32c_hardware_copy(uint32_t reg, uint8_t *dst, const uint8_t *src, size_t n)
{
    if (n >= AROUND_MIN)
        reg = copy_around(reg, &dst, &src, &n);
    for (size_t at = 0; at < n && at < 3 * LANE_L; at += LINE)
        copy_prefetch(dst, src, at, false);
    for (; n >= 3 * LANE_L; dst += 3 * LANE_L, src += 3 * LANE_L, n -= 3 * LANE_L)
        reg = crc_block_copy(reg, dst, src, LANE_L, &fold_l, false);
    for (; n >= 3 * LANE_M; dst += 3 * LANE_M, src += 3 * LANE_M, n -= 3 * LANE_M)
        reg = crc_block_copy(reg, dst, src, LANE_M, &fold_m, false);
    for (; n >= 3 * LANE_S; dst += 3 * LANE_S, src += 3 * LANE_S, n -= 3 * LANE_S)
        reg = crc_block_copy(reg, dst, src, LANE_S, &fold_s, false);
    uint64_t r = reg;
    for (; n >= 8; dst += 8, src += 8, n -= 8) {
        uint64_t w = le64_load(src);
        le64_store(dst, w);
        r = crc_u64(r, w);
    }
    reg = (uint32_t)r;
    for (; n > 0; dst++, src++, n--) {
        *dst = *src;
        reg = crc_u8(reg, *src);
    }
    return reg;
}
#endif
