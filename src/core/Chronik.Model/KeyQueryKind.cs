namespace Chronik.Model;

/// <summary>The questions of a ReadKeys request. Their numbers are on the wire.</summary>
internal enum KeyQueryKind
{
    /// <summary>The key's last record, or its history.</summary>
    Records,

    /// <summary>The key's state. Only a key at version 0 also gives its last record, which tells a deleted key from a new one.</summary>
    State,

    /// <summary>The records whose indexed header has a value.</summary>
    Header,

    /// <summary>All keys that are not deleted by a tombstone.</summary>
    AllKeys,
}
