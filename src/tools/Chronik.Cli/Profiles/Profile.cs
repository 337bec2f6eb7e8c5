using System.Text.Json.Serialization;

namespace Chronik.Cli;

/// <summary>The addresses of a cluster, with TLS and a login. All paths are absolute.</summary>
internal sealed record Profile
{
    /// <summary>The name of the profile's file.</summary>
    [JsonIgnore]
    public string Name { get; set; } = "";

    public required string Brokers { get; init; }

    public string? Http { get; init; }

    public string? User { get; init; }

    public string? Password { get; init; }

    public string? Mechanism { get; init; }

    public string? TokenFile { get; init; }

    public bool Tls { get; init; }

    public string? Ca { get; init; }

    public string? Certificate { get; init; }

    public string? CommandConfig { get; init; }

    /// <summary>The folder in which the profile was created. Relative paths in <see cref="CommandConfig"/> begin there.</summary>
    public string? WorkingFolder { get; init; }

    /// <summary>The folder of the cluster, if <c>chronik local up</c> has made the profile.</summary>
    public string? LocalFolder { get; init; }

    /// <summary>Shows no password.</summary>
    public override string ToString() => $"profile {Name}";
}

/// <summary>Which profile serves commands that name no cluster.</summary>
/// <param name="IsByLocalUp">True if <c>chronik local up</c> has selected it, and not the user.</param>
/// <param name="Former">The profile that <c>chronik local down</c> selects again.</param>
internal sealed record Selection(string Name, bool IsByLocalUp = false, string? Former = null);

/// <summary>A profile as commands print it: without its password.</summary>
internal sealed record ProfileRow(
    string Name, bool Selected, string Brokers, string? Http, string? User, string? Mechanism, bool Tls, string? Ca, string? Certificate,
    string? CommandConfig, string? TokenFile);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(Profile))]
[JsonSerializable(typeof(Selection))]
[JsonSerializable(typeof(ProfileRow))]
[JsonSerializable(typeof(IReadOnlyList<ProfileRow>))]
internal sealed partial class ProfileJson : JsonSerializerContext;
