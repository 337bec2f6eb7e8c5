namespace Chronik.Protocol.Clients;

/// <summary>Which end a fetch wants to see of a partition whose log ends with the jump of a recovery.</summary>
internal enum FetchEnd : sbyte
{
    /// <summary>Kafka's clients do not say. They get <see cref="Shown"/>.</summary>
    Unsaid = 0,

    /// <summary>The end before the jump, which ListOffsets also gives.</summary>
    Shown = 1,

    /// <summary>The high watermark, which a read by key also gives.</summary>
    Real = 2,
}
