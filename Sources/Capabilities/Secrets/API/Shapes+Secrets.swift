package import API

/// The shapes of secrets and versions in AWS's model (behaviour 1.6; botocore `2017-10-17`, and 1.44.5 for the newest).
extension Shapes {
    /// Unconstrained here, because ``SecretName`` checks the length and characters of names and IDs (behaviour 1.5).
    package static let secretID = StringShape()
    package static let secretARN = StringShape(20...2048)
    package static let clientRequestToken = StringShape(32...64)
    package static let versionID = StringShape(32...64)
    package static let versionStage = StringShape(1...256)
    package static let versionStages = StringListShape(count: 1...20, element: versionStage)
    static let secretString = SecretTextShape(length: 1...65_536)
    static let secretBinary = SecretBlobShape(length: 1...65_536)
    package static let kmsKeyID = StringShape(0...2048)

    /// The ``Service/secretMembers`` of the services that handle secrets and the functions that rotate them.
    package static let secretMembers = ["SecretString", "SecretBinary", "RotationToken", "ZipFile"]
}
