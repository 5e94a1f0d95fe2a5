package import LMDB
internal import State

extension ParameterQueries {
    /// Returns a parameter's resource number and the log index of its last change; nil if it does not exist.
    package func lastChange(ofParameter id: ParameterID, in txn: borrowing some Transaction & ~Copyable) throws
        -> (number: UInt64, changeIndex: UInt64)?
    {
        try parameter(id, in: txn).map { ($0.parameterNumber, $0.changeIndex) }
    }
}
