"""Every command, by whether it can print a value, a key or a token."""

# The arguments with which a command prints a credential. {name} is new in each run.
PRINTERS = {
    "secret get": "shop/db",
    "secret diff": "shop/db other --show-values",
    "secret export": "shop/",
    "render": "{template}",
    "agent credentials": "",
    "access key create": "{name}",
    "apply": "{webhook_file} --secrets-dir {folder} --yes",
    "notify add": "{name} --kind webhook --url-file {url_file}",
    "cluster token create": "",
    "region token create": "",
    "operator init": "--region us-east-1 --data-dir {folder}/{name}",
    "operator account create": "",
    "operator account root-key": "{account}",
    "operator seal add shares": "--name {name}",
    "operator snapshot save": "-",
}
WITHOUT_JSON = {"agent credentials"}
# It needs systemd, so Tests/Deploy/test_setup.py checks it.
CHECKED_ELSEWHERE = {"setup"}
# By group. What `run`, `with`, `secret edit` and `secret watch` pass on is the output of the user's own program.
PRINT_NO_CREDENTIAL = {
    "": "run with login logout whoami dev status serve check connection completion dump-reference help",
    "secret": "set edit list history rollback copy rotate expires delete restore watch usage",
    "import": "aws vault kubernetes env json yaml properties",
    "agent": "run ready",
    "access": "grant revoke list request requests approve deny end offboard explain who-can provider-keys",
    "access key": "list revoke",
    "sign-in": "enable check disable grant revoke profile sessions end",
    "audit": "search tail export verify repair cost enable disable",
    "rotation": "list show retry abandon check resume",
    "function": "create list delete runner",
    "notify": "list test remove",
    "cluster": "status members authority add remove replace transfer-leader upgrade verify recover",
    "cluster token": "list revoke",
    "cluster pods": "show trust distrust",
    "cluster account": "show set unset",
    "region": "add list pause resume remove promote rejoin switch-over compare",
    "region accounts": "show share follow replace leave",
    "region replaced": "list restore",
    "region standby": "add list check remove detach",
    "operator": "check rotate-keys rotate-authority close open find-value resume undo compact",
    "operator account": "list disable enable",
    "operator provider": "list allow refresh remove",
    "operator seal": "list check remove",
    "operator seal add": "file credential kms tpm",
    "operator snapshot": "restore restore-secret inspect schedule list drill",
    "kubernetes": "bootstrap report prepare leave test",
}
