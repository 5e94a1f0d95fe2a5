@testable import Apply

extension FuzzTarget {
    static let applyFile = FuzzTarget(
        "apply-file",
        texts: [
            "name: a\ngrants:\n- {team: b, read: &c [d/, 'ssm:e'], approvers: f, max-duration: 2h}\n- {role: g, write: *c}",
            "name: a\nsnapshot-schedule: {every: 6h, keep: 2}\nreceivers: [{name: b, kind: slack}]\n",
            "name: a\nsign-in:\n  issuer: https://b\n  client-id: c\n  public-url: https://d\nproviders: []\n",
        ]
    ) { input in
        (try? ApplyFile(String(decoding: input, as: UTF8.self), path: "-"))?.yaml != nil
    }
}
