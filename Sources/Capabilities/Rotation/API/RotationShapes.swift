internal import API

/// The shapes of the rotation members, named as in AWS's model (behaviour 1.6).
extension Shapes {
    static let rotationLambdaARN = StringShape(0...2048)
    static let automaticallyAfterDays = IntegerShape(range: 1...1000, width: .long)
    static let duration = StringShape(2...3, pattern: .duration)
    static let scheduleExpression = StringShape(1...256, pattern: .scheduleExpression)
}

extension ShapePattern {
    /// `ScheduleExpressionType`.
    static let scheduleExpression = ShapePattern(
        #"[0-9A-Za-z\(\)#\?\*\-\/, ]+"#, of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "()#?*-/, "))

    /// `DurationType`: hours, `3h`.
    static let duration = ShapePattern("[0-9]+h") { bytes in
        guard bytes.count >= 2, bytes.last == UInt8(ascii: "h") else { return false }
        return bytes.dropLast().allSatisfy { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
    }
}
