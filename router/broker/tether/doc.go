// Package tether ties a client's connection to its dedicated broker connection, so that either
// ends with the other, across any number of routers.
//
// Routers that offer wire.CapTethers in their open add this to link routing:
//
//  1. The attach of a routed link has the desired capability "sluice.client:ID". The ID is random
//     and stands for the client's connection. It ends in ":N", the length of the client's name:
//     that name travels at the end of the link's, to which routers append if it is taken.
//     It begins with "jms-" for a JMS client. A client in a tenant also has "sluice.tenant:NAME".
//  2. A router that opens a dedicated connection attaches a tether toward the client: a link
//     without messages, with the desired capability "sluice.tether:ID". Each router on the path
//     attaches the next one. When a tether ends for any reason, so do those on both sides of it.
//  3. The answer to a link on a dedicated connection offers "sluice.dedicated". If such a link is
//     lost, the client is disconnected instead of seeing a detach first.
//
// These capabilities are never sent to other peers, and never believed from them.
package tether
