internal import LMDB
internal import Secrets
internal import State

extension Salvage {
    /// Rebuilds the alarms from the rotations and the invocations.
    func salvageRotations() throws {
        let tables = store.tables
        reportLostRows(of: tables[.functions], content: "rotation functions")
        if !missingRows(tables[.code]).isEmpty {
            reportLoss("rotation functions", "some have lost their code; upload it again")
        }
        try clear(tables.alarms)
        try forEachKey(tables[.invocations]) { key, txn in
            guard let invocation = try store.get(RowKey<Invocation>(stored: key), in: txn) else { return }
            if let deadline = invocation.deadline {
                try Alarm.invocation(invocation.key).store(at: deadline, in: tables, &txn)
            }
        }
        try updateSecrets { record, txn in
            guard let rotation = try store.rotations.rotation(of: record.number, in: txn) else {
                guard missingRows(tables.rotations).keys.contains(SecretRotation.key(record.number).bytes) else {
                    return
                }
                return reportLoss(store.secrets.arn(of: record).description, "its rotation settings are lost")
            }
            if let dueTime = rotation.dueAt(secret: record.number) {
                try Alarm.rotation(record).store(at: dueTime, in: tables, &txn)
            }
        }
        if !missingRows(tables.rotations).isEmpty, missingRows(tables.rotations).keys.isEmpty {
            reportLoss("rotations", "some secrets may have lost their settings")
        }
        afterAllSteps { [unowned self] in try deleteRows(of: tables.rotations, exceptNumbers: resourceNumbers) }
    }
}
