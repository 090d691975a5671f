#include "tools/cli/vetting.h"

void vetting_warn(const struct cli *c, const struct vet *v)
{
    for (const struct vet_finding *f = v->first; f; f = f->next) {
        if (f->level == VET_NOTE)
            cli_note(c, "%s", f->text);
        else
            cli_warn("%s", f->text);
    }
}

int vetting_report(struct cli *c, const struct vet *v, int rc)
{
    if (rc) {
        cli_lost(c, rc);
        return CLI_FAILED;
    }
    for (const struct vet_finding *f = v->first; f; f = f->next)
        if (f->level == VET_REFUSAL)
            return cli_error(c, "%s", f->text);
    vetting_warn(c, v);
    return CLI_OK;
}
