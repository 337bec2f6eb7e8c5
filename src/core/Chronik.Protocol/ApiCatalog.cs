using System.Collections.Immutable;

namespace Chronik.Protocol;

/// <summary>The versions of an API.</summary>
/// <param name="MinVersion">The lowest version that can be read and written.</param>
/// <param name="MaxVersion">The highest version that can be read and written.</param>
/// <param name="MinServedVersion">The lowest version that Kafka 4.3 serves.</param>
/// <param name="FirstFlexibleVersion">The first version with compact encodings and tagged fields, or <see cref="NeverFlexible"/>.</param>
internal sealed record ApiInfo(
    ApiKey Key, string Name, short MinVersion, short MaxVersion, short MinServedVersion, short FirstFlexibleVersion)
{
    /// <summary>For an API without flexible versions.</summary>
    public const short NeverFlexible = short.MaxValue;

    /// <summary>Also valid for versions that are newer than <see cref="MaxVersion"/>.</summary>
    public short RequestHeaderVersion(short version) => version >= FirstFlexibleVersion ? (short)2 : (short)1;

    /// <summary>Always 0 for ApiVersions, because the client does not know yet which versions the broker supports (KIP-511).</summary>
    public short ResponseHeaderVersion(short version) =>
        Key != ApiKey.ApiVersions && version >= FirstFlexibleVersion ? (short)1 : (short)0;
}

/// <summary>All APIs that Chronik can read and write, also those that it does not serve.</summary>
internal static class ApiCatalog
{
    /// <summary>In the order of their keys.</summary>
    public static ImmutableArray<ApiInfo> All { get; } = [.. ApiSchemas.All()];

    private static readonly ApiInfo?[] ByKey = Index();

    /// <summary>Returns null for an unknown key.</summary>
    public static ApiInfo? Find(short key) => (uint)key < (uint)ByKey.Length ? ByKey[key] : null;

    /// <exception cref="ProtocolException">The key is unknown.</exception>
    public static ApiInfo Get(ApiKey key) => Find((short)key) ?? throw ProtocolException.UnknownApi((short)key);

    private static ApiInfo?[] Index()
    {
        ApiInfo?[] index = new ApiInfo?[(int)All[^1].Key + 1];
        foreach (ApiInfo api in All) index[(int)api.Key] = api;
        return index;
    }
}
