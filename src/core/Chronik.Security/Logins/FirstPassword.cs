using System.Text;
using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>The password that a cluster is created with. A prefix in the salt marks its credentials, one for each mechanism.</summary>
internal static class FirstPassword
{
    private static ReadOnlySpan<byte> Mark => "first-"u8;

    /// <summary>Its credential for one mechanism.</summary>
    /// <param name="mechanism">The mechanism.</param>
    /// <param name="password">The password.</param>
    /// <param name="random">As for <see cref="Scram.TextOf"/>.</param>
    public static ScramCredential CredentialOf(ScramMechanism mechanism, string password, ReadOnlySpan<byte> random) =>
        Scram.CredentialOf(mechanism, password, [.. Mark, .. Encoding.ASCII.GetBytes(Scram.TextOf(random))]);

    /// <summary>True if a credential is still that of the first password.</summary>
    public static bool IsIn(ScramCredential? credential) => credential is not null && credential.Salt.Span.StartsWith(Mark);
}
