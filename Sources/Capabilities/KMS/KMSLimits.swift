internal import API
internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum KMSLimits {
    static let sections = [
        LimitSection(
            "KMS keys",
            [
                .count(KMS.CreateKey.keysPerAccountMax, "Keys of an account"),
                .count(KMS.aliasesPerAccountMax, "Aliases of an account"),
                .count(KMS.aliasesPerKeyMax, "Aliases of a key"),
                .count(KeyTagInput.countMax, "Tags of a key"),
                .count(KMS.CreateGrant.grantsPerKeyMax, "Grants of a key"),
                .count(KMS.RotateKeyOnDemand.onDemandRotationsMax, "On-demand rotations of a key"),
                .characters(KeyPolicy.characterCountMax, "A key policy, without white space"),
                .bytes(KMSShapes.plaintext.length.upperBound, "Plaintext of a call"),
                .bytes(KMSShapes.plaintext.length.upperBound, "Message of a signature or MAC"),
                .bytes(EncryptionContext.byteCountMax, "Encryption context of a call"),
            ])
    ]
}
