namespace Chronik.Model;

/// <summary>The values of the topic config key.index.</summary>
internal enum KeyIndexMode
{
    Off,

    /// <summary>Records can be read by their key.</summary>
    On,

    /// <summary>Also, a record with a version is accepted only as the next version of its key.</summary>
    Versions,
}
