using System.Security.Cryptography;
using System.Text;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Server.Hosting;

/// <summary>The first user of a new cluster. This user can log in and create the others.</summary>
internal static class FirstAdmin
{
    public const string Key = "chronik.admin-password-file";

    /// <summary>The name of the user.</summary>
    public const string Name = "admin";

    private static readonly ScramMechanism[] Mechanisms = [ScramMechanism.Sha256, ScramMechanism.Sha512];

    /// <summary>The credentials for the password in a file; none without a file.</summary>
    /// <exception cref="IOException">The file cannot be read, or is empty.</exception>
    public static IReadOnlyList<ScramChanged> Credentials(string? file)
    {
        if (file is null) return [];
        string password;
        try
        {
            password = TextInput.Read(File.OpenRead(file)).TrimEnd('\r', '\n');
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new IOException($"{Key}: {e.Message}", e);
        }

        if (password.Length == 0) throw new IOException($"{Key} = {file}: the file is empty");
        return
        [
            .. Mechanisms.Select(mechanism => new ScramChanged(
                new ScramUser(Name, mechanism), FirstPassword.CredentialOf(mechanism, password, RandomNumberGenerator.GetBytes(32)))),
        ];
    }

    /// <summary>The credentials of a user, for all mechanisms.</summary>
    public static IReadOnlyList<ScramChanged> CredentialsOf(string user, string password) =>
    [
        .. Mechanisms.Select(mechanism => new ScramChanged(
            new ScramUser(user, mechanism),
            Scram.CredentialOf(mechanism, password, Encoding.ASCII.GetBytes(Scram.TextOf(RandomNumberGenerator.GetBytes(32)))))),
    ];
}
