using System.Text.RegularExpressions;

namespace Chronik.Metadata;

/// <summary>A condition that a client must meet to send metrics: the whole value of a property matches a regular expression.</summary>
internal sealed record ClientMatch(string Property, Regex Pattern)
{
    public const string ClientId = "client_id";

    public const string InstanceId = "client_instance_id";

    public const string SoftwareName = "client_software_name";

    public const string SoftwareVersion = "client_software_version";

    public const string SourceAddress = "client_source_address";

    public const string SourcePort = "client_source_port";

    // Takes linear time for every expression.
    private const RegexOptions Options = RegexOptions.NonBacktracking | RegexOptions.CultureInvariant;

    private static readonly string[] Properties =
        [ClientId, InstanceId, SoftwareName, SoftwareVersion, SourceAddress, SourcePort];

    /// <summary>Reads a list such as client_id=app-.*,client_source_port=9.*.</summary>
    /// <exception cref="FormatException">Names the item that is wrong, and the reason.</exception>
    public static IReadOnlyList<ClientMatch> Parse(string list) => [.. ConfigValues.List(list).Select(ParseOne)];

    internal static string? WhyNotValid(string list)
    {
        try
        {
            Parse(list);
            return null;
        }
        catch (FormatException wrong)
        {
            return wrong.Message;
        }
    }

    private static ClientMatch ParseOne(string item)
    {
        string[] parts = item.Split('=', StringSplitOptions.TrimEntries);
        if (parts.Length != 2 || !Properties.Contains(parts[0]))
            throw new FormatException($"{item} must be NAME=EXPRESSION, where NAME is one of {string.Join(", ", Properties)}");
        try
        {
            _ = new Regex(parts[1], Options); // Alone first: a)|(b would be valid in the brackets below.
            return new ClientMatch(parts[0], new Regex($@"\A(?:{parts[1]})\z", Options));
        }
        catch (Exception wrong) when (wrong is ArgumentException or NotSupportedException)
        {
            throw new FormatException($"{item} has no valid regular expression: {wrong.Message}", wrong);
        }
    }
}
