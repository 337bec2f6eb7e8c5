namespace Chronik.Model;

/// <summary>The parts of a record that must have a schema of the topic's subject.</summary>
[Flags]
internal enum SchemaChecks
{
    None = 0,
    Keys = 1,
    Values = 2,

    /// <summary>The bytes of those parts must also decode.</summary>
    Payload = 4,
}
