using System.Runtime.CompilerServices;
using Chronik.Security;

// The package Chronik.Client has these types. Programs that were compiled against older releases look for them here.
[assembly: TypeForwardedTo(typeof(CertificateFile))]
[assembly: TypeForwardedTo(typeof(TrustStore))]
