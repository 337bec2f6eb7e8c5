using System.Security.Cryptography.X509Certificates;
using Chronik.Server.Tests.Tls;

namespace Chronik.Server.Tests.Settings;

/// <summary>A folder with certificates, for the configurations of one class of tests.</summary>
public sealed class SettingsFolder : IDisposable
{
    public SettingsFolder()
    {
        using TestAuthority authority = new("settings");
        using X509Certificate2 broker = authority.Sign("CN=broker", ["127.0.0.1"]);
        KeyStore = Save("broker.pem", authority.Pem(broker));
        TrustStore = Save("authority.pem", authority.Root);
    }

    public string Name { get; } = Directory.CreateTempSubdirectory("chronik-settings-").FullName;

    public string KeyStore { get; }

    public string TrustStore { get; }

    /// <summary>Returns the file's path, in a form that needs no escapes.</summary>
    public string Save(string name, string text)
    {
        string path = Path.Combine(Name, name);
        File.WriteAllText(path, text);
        return path.WithSlashes();
    }

    public void Dispose() => Directory.Delete(Name, recursive: true);
}
