using System.Runtime.CompilerServices;
using Chronik.Server.Configuration;

// The package Chronik.Client has these types. Programs that were compiled against older releases look for them here.
[assembly: TypeForwardedTo(typeof(ChronikStartException))]
