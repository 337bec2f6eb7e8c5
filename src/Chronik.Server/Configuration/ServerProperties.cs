using Chronik.Protocol.Clients;
using Chronik.Server.Configuration.Hocon;

namespace Chronik.Server.Configuration;

/// <summary>Reads the configuration file of a Kafka broker. It may also have keys of this broker, written as for --set.</summary>
internal static class ServerProperties
{
    /// <summary>True for a file named *.properties, unless it is valid HOCON with only this broker's and Akka's keys.</summary>
    public static bool HasJavaFormat(string path, Func<string, string?> environment)
    {
        if (!IsPropertiesFile(path)) return false;
        try
        {
            HoconObject parsed = ConfigurationFile.Read(path, environment, []);
            return !parsed.Members.Keys.All(IsOurs);
        }
        catch (FormatException)
        {
            return true;
        }
    }

    public static bool IsPropertiesFile(string path) => path.EndsWith(".properties", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether a key is this broker's or Akka's, and not Kafka's.</summary>
    public static bool IsOurs(string name) => name.Split('.')[0] is "chronik" or "akka";

    /// <summary>The keys with their values, which Kafka trims.</summary>
    /// <exception cref="FormatException">The file is no text, an escape is wrong, or one of our keys has a substitution.</exception>
    public static IEnumerable<(string Name, string Value)> Read(string path)
    {
        foreach ((string name, string value) in new ClientProperties(ConfigurationFile.TextOf(path).ReplaceLineEndings("\n")).Values)
        {
            // The file may be meant as HOCON. Taken literally, ${SECRET} would be a secret that anybody can guess.
            if (IsOurs(name) && value.Contains("${", StringComparison.Ordinal))
            {
                throw new FormatException(
                    $"{name} has ${{...}}, which Java's format does not replace. If the file is HOCON, it has a mistake, such as a "
                    + "variable that is not set: name it *.conf to see which");
            }

            yield return (name, value.Trim());
        }
    }
}
