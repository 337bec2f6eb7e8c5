using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>The versions of a request that a caller can use. A single number converts to just that version.</summary>
/// <param name="Oldest">The oldest whose fields suffice. A request silently loses the fields that its version lacks.</param>
/// <param name="Newest">The newest whose answers the caller handles.</param>
internal readonly record struct RequestVersions(short Oldest, short Newest)
{
    /// <summary>A later version that the caller handles, too, unlike those in between; null for none.</summary>
    public short? Preferred { get; init; }

    public static implicit operator RequestVersions(short only) => new(only, only);

    /// <summary>The highest version that a broker serves, too; null if there is none.</summary>
    /// <param name="served">Null if the broker lacks the API.</param>
    public short? HighestOf(ApiVersionsResponse.ApiVersion? served)
    {
        if (served is null) return null;
        if (served.MinVersion <= Preferred && Preferred <= served.MaxVersion) return Preferred;
        short highest = Math.Min(Newest, served.MaxVersion);
        return highest >= Math.Max(Oldest, served.MinVersion) ? highest : null;
    }

    public override string ToString() =>
        (Oldest == Newest ? $"version {Oldest}" : $"versions {Oldest} to {Newest}") + (Preferred is { } later ? $" or {later}" : "");
}

/// <summary>A broker serves no version of a request that the caller can use. Nothing was sent, and the connection stays open.</summary>
internal sealed class MissingApiException : ClientException
{
    /// <param name="served">Null if the broker lacks the API.</param>
    public MissingApiException(string address, ApiKey api, RequestVersions needed, ApiVersionsResponse.ApiVersion? served)
        : base($"{address} lacks a request: Chronik needs {api} in {needed}, and the broker has {TextOf(served)}.") =>
        Error = KafkaError.UnsupportedVersion;

    /// <param name="own">An API that only Chronik has.</param>
    public MissingApiException(string address, ApiKey own)
        : base($"{(own is ApiKey.ReadKey or ApiKey.ReadKeys ? "A read by key" : $"The request {own}")} needs Chronik, "
            + $"but {address} is another kind of Kafka broker.") => Error = KafkaError.UnsupportedVersion;

    private static string TextOf(ApiVersionsResponse.ApiVersion? served) =>
        served is null ? "none" : new RequestVersions(served.MinVersion, served.MaxVersion).ToString();
}
