// The console's page files, embedded in the binary so that no directory has to be installed with it.
// They are in C because Swift takes a minute to compile the same bytes as array literals.

#include "CConsolePage.h"

#include <string.h>

#pragma clang diagnostic ignored "-Wc23-extensions"

static const struct {
    const char *name;
    const unsigned char *text;
} files[] = {
    {"access.js", (const unsigned char[]){
#embed "Page/access.js" suffix(, 0)
    }},
    {"api.js", (const unsigned char[]){
#embed "Page/api.js" suffix(, 0)
    }},
    {"balancer.js", (const unsigned char[]){
#embed "Page/balancer.js" suffix(, 0)
    }},
    {"brokers.js", (const unsigned char[]){
#embed "Page/brokers.js" suffix(, 0)
    }},
    {"change.js", (const unsigned char[]){
#embed "Page/change.js" suffix(, 0)
    }},
    {"chart.js", (const unsigned char[]){
#embed "Page/chart.js" suffix(, 0)
    }},
    {"commands.js", (const unsigned char[]){
#embed "Page/commands.js" suffix(, 0)
    }},
    {"configs.js", (const unsigned char[]){
#embed "Page/configs.js" suffix(, 0)
    }},
    {"connectorform.js", (const unsigned char[]){
#embed "Page/connectorform.js" suffix(, 0)
    }},
    {"connectors.js", (const unsigned char[]){
#embed "Page/connectors.js" suffix(, 0)
    }},
    {"console.css", (const unsigned char[]){
#embed "Page/console.css" suffix(, 0)
    }},
    {"consumers.js", (const unsigned char[]){
#embed "Page/consumers.js" suffix(, 0)
    }},
    {"content.js", (const unsigned char[]){
#embed "Page/content.js" suffix(, 0)
    }},
    {"diff.js", (const unsigned char[]){
#embed "Page/diff.js" suffix(, 0)
    }},
    {"dom.js", (const unsigned char[]){
#embed "Page/dom.js" suffix(, 0)
    }},
    {"export.js", (const unsigned char[]){
#embed "Page/export.js" suffix(, 0)
    }},
    {"findings.js", (const unsigned char[]){
#embed "Page/findings.js" suffix(, 0)
    }},
    {"format.js", (const unsigned char[]){
#embed "Page/format.js" suffix(, 0)
    }},
    {"groups.js", (const unsigned char[]){
#embed "Page/groups.js" suffix(, 0)
    }},
    {"headers.js", (const unsigned char[]){
#embed "Page/headers.js" suffix(, 0)
    }},
    {"index.html", (const unsigned char[]){
#embed "Page/index.html" suffix(, 0)
    }},
    {"layout.js", (const unsigned char[]){
#embed "Page/layout.js" suffix(, 0)
    }},
    {"links.js", (const unsigned char[]){
#embed "Page/links.js" suffix(, 0)
    }},
    {"list.js", (const unsigned char[]){
#embed "Page/list.js" suffix(, 0)
    }},
    {"main.js", (const unsigned char[]){
#embed "Page/main.js" suffix(, 0)
    }},
    {"martlet.svg", (const unsigned char[]){
#embed "Page/martlet.svg" suffix(, 0)
    }},
    {"overview.js", (const unsigned char[]){
#embed "Page/overview.js" suffix(, 0)
    }},
    {"payload.js", (const unsigned char[]){
#embed "Page/payload.js" suffix(, 0)
    }},
    {"produce.js", (const unsigned char[]){
#embed "Page/produce.js" suffix(, 0)
    }},
    {"queue.js", (const unsigned char[]){
#embed "Page/queue.js" suffix(, 0)
    }},
    {"rebalance.js", (const unsigned char[]){
#embed "Page/rebalance.js" suffix(, 0)
    }},
    {"record.js", (const unsigned char[]){
#embed "Page/record.js" suffix(, 0)
    }},
    {"records.js", (const unsigned char[]){
#embed "Page/records.js" suffix(, 0)
    }},
    {"register.js", (const unsigned char[]){
#embed "Page/register.js" suffix(, 0)
    }},
    {"resetting.js", (const unsigned char[]){
#embed "Page/resetting.js" suffix(, 0)
    }},
    {"router.js", (const unsigned char[]){
#embed "Page/router.js" suffix(, 0)
    }},
    {"schemas.js", (const unsigned char[]){
#embed "Page/schemas.js" suffix(, 0)
    }},
    {"subject.js", (const unsigned char[]){
#embed "Page/subject.js" suffix(, 0)
    }},
    {"tables.js", (const unsigned char[]){
#embed "Page/tables.js" suffix(, 0)
    }},
    {"tabs.js", (const unsigned char[]){
#embed "Page/tabs.js" suffix(, 0)
    }},
    {"theme.js", (const unsigned char[]){
#embed "Page/theme.js" suffix(, 0)
    }},
    {"topic.js", (const unsigned char[]){
#embed "Page/topic.js" suffix(, 0)
    }},
    {"topics.js", (const unsigned char[]){
#embed "Page/topics.js" suffix(, 0)
    }},
    {"traffic.js", (const unsigned char[]){
#embed "Page/traffic.js" suffix(, 0)
    }},
    {"tree.js", (const unsigned char[]){
#embed "Page/tree.js" suffix(, 0)
    }},
    {"units.js", (const unsigned char[]){
#embed "Page/units.js" suffix(, 0)
    }},
    {"visible.js", (const unsigned char[]){
#embed "Page/visible.js" suffix(, 0)
    }},
};

const char *console_page_file(const char *name) {
    for (size_t index = 0; index < sizeof files / sizeof *files; index++) {
        if (strcmp(files[index].name, name) == 0) return (const char *)files[index].text;
    }
    return NULL;
}
