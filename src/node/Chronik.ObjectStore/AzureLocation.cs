namespace Chronik.ObjectStore;

/// <summary>
/// The parts of azure://account/container/prefix?credentials=kind. A location has no secret, because the metadata may record it. It names
/// no server either, so that a request for a restore cannot send the broker's credentials to a host of its choice.
/// </summary>
/// <param name="Prefix">Empty, or with a slash at its end.</param>
/// <param name="Credentials">Their kind; empty if the location names none.</param>
internal sealed record AzureLocation(string Account, string Container, string Prefix, string Credentials)
{
    public const string Form = "azure://ACCOUNT/CONTAINER/PREFIX?credentials=KIND";
    public const string ConnectionString = "connection-string";
    public const string Key = "key";
    public const string Sas = "sas";
    public const string WorkloadIdentity = "workload-identity";
    public const string ManagedIdentity = "managed-identity";

    public const string Advice = $"write {Form}, where KIND is {ConnectionString}, {Key}, {Sas}, {WorkloadIdentity} or {ManagedIdentity}. "
        + "Secrets belong in environment variables (docs/operate/azure.md)";

    private const string Scheme = "azure://";

    private static readonly string[] Domains =
        [".core.windows.net", ".core.usgovcloudapi.net", ".core.chinacloudapi.cn", ".storage.azure.net"];

    public string Name => $"{Scheme}{Account}/{Container}/{Prefix}";

    /// <summary>Null if the location has another scheme.</summary>
    public static AzureLocation? Parse(string location)
    {
        if (!location.StartsWith(Scheme, StringComparison.Ordinal)) return null;
        string[] parts = location[Scheme.Length..].Split('?', 2);
        string[] names = parts[0].Split('/', 3);
        string prefix = names.Length > 2 ? names[2].Trim('/') : "";
        string credentials = parts is [_, string query] && query.Split('=') is ["credentials", string kind] ? kind : "";
        return new AzureLocation(names[0], names.ElementAtOrDefault(1) ?? "", prefix.Length > 0 ? prefix + "/" : "", credentials);
    }

    /// <summary>True for an address or a connection string as Azure's portal shows it.</summary>
    public static bool IsPortalFormat(string location) =>
        HasAccountSecret(location)
        || (Uri.TryCreate(location, UriKind.Absolute, out Uri? address)
            && address.Scheme is "http" or "https"
            && Domains.Any(domain => address.Host.EndsWith(domain, StringComparison.Ordinal)));

    /// <summary>True if a text has the secret part of a connection string.</summary>
    public static bool HasAccountSecret(string text) =>
        text.Contains("AccountKey=", StringComparison.OrdinalIgnoreCase)
        || text.Contains("SharedAccessSignature=", StringComparison.OrdinalIgnoreCase);

    /// <summary>Why the location cannot be used; null if it can.</summary>
    public string? WhyNotValid()
    {
        if (Account.Length is < 3 or > 24 || !Account.All(IsLowerOrDigit))
            return $"names no storage account, which has 3 to 24 small letters and digits: {Advice}";
        if (Container.Length is < 3 or > 63 || !Container.Split('-').All(word => word.Length > 0 && word.All(IsLowerOrDigit)))
            return $"names no container, which has 3 to 63 small letters, digits and single hyphens: {Advice}";

        // HTTP or Azure would change such a name, so that a list would not find the objects.
        if (Prefix.Contains('\\') || Prefix.Split('/').SkipLast(1).Any(folder => folder.Length == 0 || folder.EndsWith('.')))
            return "has a prefix that Azure would change: remove backslashes, double slashes, and dots at the end of a name";
        return Credentials is ConnectionString or Key or Sas or WorkloadIdentity or ManagedIdentity
            ? null
            : $"does not end with the kind of its credentials: {Advice}";
    }

    private static bool IsLowerOrDigit(char letter) => char.IsAsciiLetterLower(letter) || char.IsAsciiDigit(letter);
}
