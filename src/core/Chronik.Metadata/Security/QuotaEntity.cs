namespace Chronik.Metadata;

/// <summary>
/// The clients that a quota limits. A part that is null does not matter. <see cref="Default"/> stands for all without a quota of their own.
/// </summary>
/// <param name="User">The name of the principal.</param>
/// <param name="ClientId">The client id.</param>
/// <param name="Address">The client's address; never together with the others.</param>
internal readonly record struct QuotaEntity(string? User, string? ClientId = null, string? Address = null) : IComparable<QuotaEntity>
{
    /// <summary>Stands for all names without a quota of their own. No client can have this name.</summary>
    public const string Default = "";

    internal const string UserType = "user";
    internal const string ClientIdType = "client-id";
    internal const string AddressType = "ip";

    /// <summary>The parts as requests and responses have them.</summary>
    public IEnumerable<QuotaEntityPart> Parts
    {
        get
        {
            (string Type, string? Name)[] all = [(UserType, User), (ClientIdType, ClientId), (AddressType, Address)];
            return all.Where(part => part.Name is not null)
                .Select(part => new QuotaEntityPart(part.Type, part.Name == Default ? null : part.Name));
        }
    }

    public int CompareTo(QuotaEntity other)
    {
        int order = string.CompareOrdinal(User, other.User);
        if (order == 0) order = string.CompareOrdinal(ClientId, other.ClientId);
        return order != 0 ? order : string.CompareOrdinal(Address, other.Address);
    }

    /// <inheritdoc/>
    public override string ToString() =>
        string.Join(", ", Parts.Select(part => part.Name is null ? $"default {part.Type}" : $"{part.Type} '{part.Name}'"));
}

/// <summary>The keys of quotas, which are Kafka's.</summary>
internal static class QuotaKeys
{
    /// <summary>Bytes per second that a client may produce.</summary>
    public const string ProducerByteRate = "producer_byte_rate";

    /// <summary>Bytes per second that a client may fetch.</summary>
    public const string ConsumerByteRate = "consumer_byte_rate";

    /// <summary>How much of one processor's time a client's requests may take, in percent.</summary>
    public const string RequestPercentage = "request_percentage";

    /// <summary>Partitions per second that a client may create or delete.</summary>
    public const string ControllerMutationRate = "controller_mutation_rate";

    /// <summary>Connections per second that an address may open.</summary>
    public const string ConnectionCreationRate = "connection_creation_rate";
}
