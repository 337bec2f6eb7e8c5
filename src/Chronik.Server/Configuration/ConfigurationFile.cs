using System.Collections.Immutable;
using Chronik.Server.Configuration.Hocon;

namespace Chronik.Server.Configuration;

/// <summary>
/// Reads HOCON files in UTF-8, or in UTF-16 and UTF-32 with a byte-order mark, with any line ends. Bytes that are not UTF-8 are allowed in
/// comments; anywhere else the parser reports their position.
/// </summary>
internal static class ConfigurationFile
{
    private static readonly string[] Endings = [string.Empty, ".conf", ".json"]; // Optional in an include.

    /// <param name="missing">Receives the included files that do not exist. HOCON ignores them.</param>
    /// <exception cref="FormatException">The file is not HOCON; the message says where.</exception>
    public static HoconObject Read(string path, Func<string, string?> environment, ICollection<string> missing) =>
        Read(path, environment, missing, []);

    private static HoconObject Read(
        string path, Func<string, string?> environment, ICollection<string> missing, ImmutableList<string> including)
    {
        string full = Path.GetFullPath(path);
        if (including.Contains(full)) throw new FormatException($"{path} includes itself");
        try
        {
            return HoconParser.Parse(new HoconSource(TextOf(path)) { Name = path, Environment = environment, Include = Include });
        }
        catch (FormatException e) when (!including.IsEmpty && ServerProperties.IsPropertiesFile(path))
        {
            throw new FormatException($"an included file must be HOCON: give Kafka's file a --config of its own ({e.Message})", e);
        }

        HoconObject Include(string name, bool isRequired)
        {
            string named = Path.Combine(Path.GetDirectoryName(path) ?? string.Empty, name);
            if (Endings.Select(ending => named + ending).FirstOrDefault(Path.Exists) is { } found)
                return Read(found, environment, missing, including.Add(full));
            if (isRequired) throw new FormatException("the file is not there");
            missing.Add(named);
            return new HoconObject();
        }
    }

    /// <exception cref="FormatException">The file is no text.</exception>
    public static string TextOf(string path)
    {
        if (Directory.Exists(path)) throw new FormatException("this is a folder; name a file");
        return TextInput.Read(File.OpenRead(path), hasComments: true);
    }
}
