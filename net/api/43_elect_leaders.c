// ElectLeaders (key 43), versions 0-2: preferred and unclean elections (engine/meta/control/elections.c).
//
// Deviations from upstream 4.3: none known.
#include "net/cluster/cluster.h"

const struct api_handler api_elect_leaders = {.key = 43, .min = 0, .max = 2, .start = duty_start};
