// Embeds the files in pages/ in the executable. The compiler tracks them like headers, so changing one triggers a
// rebuild.
// Add an entry here for each new file. #embed needs LLVM 19, which Swift has since 6.1:
// github.com/swiftlang/llvm-project/issues/9939.

#include "files.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

typedef const unsigned char Text[];

static const ConsoleFile files[] = {
    {"access/access-keys.js", (Text){
        #embed "pages/access/access-keys.js" suffix(, 0)
    }},
    {"access/access.css", (Text){
        #embed "pages/access/access.css" suffix(, 0)
    }},
    {"access/grant-policy.js", (Text){
        #embed "pages/access/grant-policy.js" suffix(, 0)
    }},
    {"access/grant.js", (Text){
        #embed "pages/access/grant.js" suffix(, 0)
    }},
    {"access/identity.js", (Text){
        #embed "pages/access/identity.js" suffix(, 0)
    }},
    {"access/json.js", (Text){
        #embed "pages/access/json.js" suffix(, 0)
    }},
    {"access/lists.js", (Text){
        #embed "pages/access/lists.js" suffix(, 0)
    }},
    {"access/names.js", (Text){
        #embed "pages/access/names.js" suffix(, 0)
    }},
    {"access/policies.js", (Text){
        #embed "pages/access/policies.js" suffix(, 0)
    }},
    {"access/policy-card.js", (Text){
        #embed "pages/access/policy-card.js" suffix(, 0)
    }},
    {"access/policy-cases.js", (Text){
        #embed "pages/access/policy-cases.js" suffix(, 0)
    }},
    {"access/policy-editor.js", (Text){
        #embed "pages/access/policy-editor.js" suffix(, 0)
    }},
    {"access/policy-form.js", (Text){
        #embed "pages/access/policy-form.js" suffix(, 0)
    }},
    {"access/policy-summary.js", (Text){
        #embed "pages/access/policy-summary.js" suffix(, 0)
    }},
    {"access/policy-text.js", (Text){
        #embed "pages/access/policy-text.js" suffix(, 0)
    }},
    {"access/search.js", (Text){
        #embed "pages/access/search.js" suffix(, 0)
    }},
    {"access/sessions.js", (Text){
        #embed "pages/access/sessions.js" suffix(, 0)
    }},
    {"access/simulator.js", (Text){
        #embed "pages/access/simulator.js" suffix(, 0)
    }},
    {"access/users.js", (Text){
        #embed "pages/access/users.js" suffix(, 0)
    }},
    {"access/who-can.js", (Text){
        #embed "pages/access/who-can.js" suffix(, 0)
    }},
    {"api/access-key.js", (Text){
        #embed "pages/api/access-key.js" suffix(, 0)
    }},
    {"api/client.js", (Text){
        #embed "pages/api/client.js" suffix(, 0)
    }},
    {"api/node.js", (Text){
        #embed "pages/api/node.js" suffix(, 0)
    }},
    {"api/oauth.js", (Text){
        #embed "pages/api/oauth.js" suffix(, 0)
    }},
    {"api/query.js", (Text){
        #embed "pages/api/query.js" suffix(, 0)
    }},
    {"api/rights.js", (Text){
        #embed "pages/api/rights.js" suffix(, 0)
    }},
    {"api/services.js", (Text){
        #embed "pages/api/services.js" suffix(, 0)
    }},
    {"api/session.js", (Text){
        #embed "pages/api/session.js" suffix(, 0)
    }},
    {"api/signature.js", (Text){
        #embed "pages/api/signature.js" suffix(, 0)
    }},
    {"api/store.js", (Text){
        #embed "pages/api/store.js" suffix(, 0)
    }},
    {"audit/activity.js", (Text){
        #embed "pages/audit/activity.js" suffix(, 0)
    }},
    {"audit/audit.css", (Text){
        #embed "pages/audit/audit.css" suffix(, 0)
    }},
    {"audit/audit.js", (Text){
        #embed "pages/audit/audit.js" suffix(, 0)
    }},
    {"audit/chart.js", (Text){
        #embed "pages/audit/chart.js" suffix(, 0)
    }},
    {"audit/counts.js", (Text){
        #embed "pages/audit/counts.js" suffix(, 0)
    }},
    {"audit/explain.js", (Text){
        #embed "pages/audit/explain.js" suffix(, 0)
    }},
    {"audit/export.js", (Text){
        #embed "pages/audit/export.js" suffix(, 0)
    }},
    {"audit/filters.js", (Text){
        #embed "pages/audit/filters.js" suffix(, 0)
    }},
    {"audit/matches.js", (Text){
        #embed "pages/audit/matches.js" suffix(, 0)
    }},
    {"audit/period.js", (Text){
        #embed "pages/audit/period.js" suffix(, 0)
    }},
    {"audit/recent.js", (Text){
        #embed "pages/audit/recent.js" suffix(, 0)
    }},
    {"audit/records.js", (Text){
        #embed "pages/audit/records.js" suffix(, 0)
    }},
    {"audit/search.js", (Text){
        #embed "pages/audit/search.js" suffix(, 0)
    }},
    {"cluster/cluster.css", (Text){
        #embed "pages/cluster/cluster.css" suffix(, 0)
    }},
    {"cluster/cluster.js", (Text){
        #embed "pages/cluster/cluster.js" suffix(, 0)
    }},
    {"cluster/commands.js", (Text){
        #embed "pages/cluster/commands.js" suffix(, 0)
    }},
    {"cluster/drawing.js", (Text){
        #embed "pages/cluster/drawing.js" suffix(, 0)
    }},
    {"cluster/findings.js", (Text){
        #embed "pages/cluster/findings.js" suffix(, 0)
    }},
    {"cluster/links.js", (Text){
        #embed "pages/cluster/links.js" suffix(, 0)
    }},
    {"cluster/outage.js", (Text){
        #embed "pages/cluster/outage.js" suffix(, 0)
    }},
    {"cluster/safety.js", (Text){
        #embed "pages/cluster/safety.js" suffix(, 0)
    }},
    {"cluster/status.js", (Text){
        #embed "pages/cluster/status.js" suffix(, 0)
    }},
    {"console.css", (Text){
        #embed "pages/console.css" suffix(, 0)
    }},
    {"drafts.js", (Text){
        #embed "pages/drafts.js" suffix(, 0)
    }},
    {"frame.css", (Text){
        #embed "pages/frame.css" suffix(, 0)
    }},
    {"frame.js", (Text){
        #embed "pages/frame.js" suffix(, 0)
    }},
    {"icon.svg", (Text){
        #embed "pages/icon.svg" suffix(, 0)
    }},
    {"index.html", (Text){
        #embed "pages/index.html" suffix(, 0)
    }},
    {"keys/key.js", (Text){
        #embed "pages/keys/key.js" suffix(, 0)
    }},
    {"keys/keys.js", (Text){
        #embed "pages/keys/keys.js" suffix(, 0)
    }},
    {"overview/changes.js", (Text){
        #embed "pages/overview/changes.js" suffix(, 0)
    }},
    {"overview/overview.css", (Text){
        #embed "pages/overview/overview.css" suffix(, 0)
    }},
    {"overview/overview.js", (Text){
        #embed "pages/overview/overview.js" suffix(, 0)
    }},
    {"overview/own.js", (Text){
        #embed "pages/overview/own.js" suffix(, 0)
    }},
    {"parameters/create.js", (Text){
        #embed "pages/parameters/create.js" suffix(, 0)
    }},
    {"parameters/history.js", (Text){
        #embed "pages/parameters/history.js" suffix(, 0)
    }},
    {"parameters/labels.js", (Text){
        #embed "pages/parameters/labels.js" suffix(, 0)
    }},
    {"parameters/list.js", (Text){
        #embed "pages/parameters/list.js" suffix(, 0)
    }},
    {"parameters/marks.js", (Text){
        #embed "pages/parameters/marks.js" suffix(, 0)
    }},
    {"parameters/parameter.js", (Text){
        #embed "pages/parameters/parameter.js" suffix(, 0)
    }},
    {"parameters/parameters.css", (Text){
        #embed "pages/parameters/parameters.css" suffix(, 0)
    }},
    {"parameters/parameters.js", (Text){
        #embed "pages/parameters/parameters.js" suffix(, 0)
    }},
    {"parameters/policies.js", (Text){
        #embed "pages/parameters/policies.js" suffix(, 0)
    }},
    {"parameters/settings.js", (Text){
        #embed "pages/parameters/settings.js" suffix(, 0)
    }},
    {"parameters/store.js", (Text){
        #embed "pages/parameters/store.js" suffix(, 0)
    }},
    {"parameters/usage.js", (Text){
        #embed "pages/parameters/usage.js" suffix(, 0)
    }},
    {"parameters/value.js", (Text){
        #embed "pages/parameters/value.js" suffix(, 0)
    }},
    {"parameters/write.js", (Text){
        #embed "pages/parameters/write.js" suffix(, 0)
    }},
    {"rotation/check.js", (Text){
        #embed "pages/rotation/check.js" suffix(, 0)
    }},
    {"rotation/function-form.js", (Text){
        #embed "pages/rotation/function-form.js" suffix(, 0)
    }},
    {"rotation/functions.js", (Text){
        #embed "pages/rotation/functions.js" suffix(, 0)
    }},
    {"rotation/kinds.js", (Text){
        #embed "pages/rotation/kinds.js" suffix(, 0)
    }},
    {"rotation/lambda.js", (Text){
        #embed "pages/rotation/lambda.js" suffix(, 0)
    }},
    {"rotation/role.js", (Text){
        #embed "pages/rotation/role.js" suffix(, 0)
    }},
    {"rotation/rotation.css", (Text){
        #embed "pages/rotation/rotation.css" suffix(, 0)
    }},
    {"rotation/rotations.js", (Text){
        #embed "pages/rotation/rotations.js" suffix(, 0)
    }},
    {"rotation/runners.js", (Text){
        #embed "pages/rotation/runners.js" suffix(, 0)
    }},
    {"rotation/schedule-editor.js", (Text){
        #embed "pages/rotation/schedule-editor.js" suffix(, 0)
    }},
    {"rotation/schedule.js", (Text){
        #embed "pages/rotation/schedule.js" suffix(, 0)
    }},
    {"rotation/secret-field.js", (Text){
        #embed "pages/rotation/secret-field.js" suffix(, 0)
    }},
    {"rotation/setup.js", (Text){
        #embed "pages/rotation/setup.js" suffix(, 0)
    }},
    {"rotation/state.js", (Text){
        #embed "pages/rotation/state.js" suffix(, 0)
    }},
    {"secrets/activity.js", (Text){
        #embed "pages/secrets/activity.js" suffix(, 0)
    }},
    {"secrets/badges.js", (Text){
        #embed "pages/secrets/badges.js" suffix(, 0)
    }},
    {"secrets/bulk.js", (Text){
        #embed "pages/secrets/bulk.js" suffix(, 0)
    }},
    {"secrets/compare.js", (Text){
        #embed "pages/secrets/compare.js" suffix(, 0)
    }},
    {"secrets/create.js", (Text){
        #embed "pages/secrets/create.js" suffix(, 0)
    }},
    {"secrets/differences.js", (Text){
        #embed "pages/secrets/differences.js" suffix(, 0)
    }},
    {"secrets/dotenv-editor.js", (Text){
        #embed "pages/secrets/dotenv-editor.js" suffix(, 0)
    }},
    {"secrets/dotenv.js", (Text){
        #embed "pages/secrets/dotenv.js" suffix(, 0)
    }},
    {"secrets/generator.js", (Text){
        #embed "pages/secrets/generator.js" suffix(, 0)
    }},
    {"secrets/list-rows.js", (Text){
        #embed "pages/secrets/list-rows.js" suffix(, 0)
    }},
    {"secrets/list.css", (Text){
        #embed "pages/secrets/list.css" suffix(, 0)
    }},
    {"secrets/list.js", (Text){
        #embed "pages/secrets/list.js" suffix(, 0)
    }},
    {"secrets/login-editor.js", (Text){
        #embed "pages/secrets/login-editor.js" suffix(, 0)
    }},
    {"secrets/members.js", (Text){
        #embed "pages/secrets/members.js" suffix(, 0)
    }},
    {"secrets/needs.js", (Text){
        #embed "pages/secrets/needs.js" suffix(, 0)
    }},
    {"secrets/permissions.js", (Text){
        #embed "pages/secrets/permissions.js" suffix(, 0)
    }},
    {"secrets/quick-search.js", (Text){
        #embed "pages/secrets/quick-search.js" suffix(, 0)
    }},
    {"secrets/replication.js", (Text){
        #embed "pages/secrets/replication.js" suffix(, 0)
    }},
    {"secrets/rotation.js", (Text){
        #embed "pages/secrets/rotation.js" suffix(, 0)
    }},
    {"secrets/samples.js", (Text){
        #embed "pages/secrets/samples.js" suffix(, 0)
    }},
    {"secrets/search.js", (Text){
        #embed "pages/secrets/search.js" suffix(, 0)
    }},
    {"secrets/secret.css", (Text){
        #embed "pages/secrets/secret.css" suffix(, 0)
    }},
    {"secrets/secret.js", (Text){
        #embed "pages/secrets/secret.js" suffix(, 0)
    }},
    {"secrets/tags.js", (Text){
        #embed "pages/secrets/tags.js" suffix(, 0)
    }},
    {"secrets/usage.js", (Text){
        #embed "pages/secrets/usage.js" suffix(, 0)
    }},
    {"secrets/value-editor.js", (Text){
        #embed "pages/secrets/value-editor.js" suffix(, 0)
    }},
    {"secrets/value-view.js", (Text){
        #embed "pages/secrets/value-view.js" suffix(, 0)
    }},
    {"secrets/value.js", (Text){
        #embed "pages/secrets/value.js" suffix(, 0)
    }},
    {"secrets/versions.js", (Text){
        #embed "pages/secrets/versions.js" suffix(, 0)
    }},
    {"sign-in.js", (Text){
        #embed "pages/sign-in.js" suffix(, 0)
    }},
    {"ui/actions.js", (Text){
        #embed "pages/ui/actions.js" suffix(, 0)
    }},
    {"ui/callers.js", (Text){
        #embed "pages/ui/callers.js" suffix(, 0)
    }},
    {"ui/dom.js", (Text){
        #embed "pages/ui/dom.js" suffix(, 0)
    }},
    {"ui/folders.js", (Text){
        #embed "pages/ui/folders.js" suffix(, 0)
    }},
    {"ui/forms.js", (Text){
        #embed "pages/ui/forms.js" suffix(, 0)
    }},
    {"ui/layout.js", (Text){
        #embed "pages/ui/layout.js" suffix(, 0)
    }},
    {"ui/pairs.js", (Text){
        #embed "pages/ui/pairs.js" suffix(, 0)
    }},
    {"ui/problem.js", (Text){
        #embed "pages/ui/problem.js" suffix(, 0)
    }},
    {"ui/reveal.js", (Text){
        #embed "pages/ui/reveal.js" suffix(, 0)
    }},
    {"ui/rights.js", (Text){
        #embed "pages/ui/rights.js" suffix(, 0)
    }},
    {"ui/toast.js", (Text){
        #embed "pages/ui/toast.js" suffix(, 0)
    }},
    {"ui/turns.js", (Text){
        #embed "pages/ui/turns.js" suffix(, 0)
    }},
    {0},
};

const ConsoleFile *console_files(void) { return files; }
