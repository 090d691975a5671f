// Says whether a topic uses write caching (write.caching), which acknowledges records before they are synced. For some kinds of topic
// that setting has no effect, and these functions give the reason in words for the operator. Pure; the texts are static.
#ifndef SLUICE_ENGINE_META_CACHING_H
#define SLUICE_ENGINE_META_CACHING_H

#include <stdbool.h>

struct meta_image;
struct meta_topic;

// Returns why the topic always syncs, whatever its write.caching says. NULL if that key decides.
const char *meta_caching_obstacle(const struct meta_image *img, const struct meta_topic *t);
// The same, but only if the topic itself sets write.caching=true. A broker's default is not meant for every topic.
const char *meta_caching_denied(const struct meta_image *img, const struct meta_topic *t);
// Whether the topic has write caching, by whatever key, and no obstacle.
bool meta_caching_applies(const struct meta_image *img, const struct meta_topic *t);

#endif
